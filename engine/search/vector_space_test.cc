#include "engine/search/vector_space.h"

#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <limits>

#include "engine/base/prng.h"

namespace norn::search {
namespace {

float DistanceIn(const VectorSpace& space, const std::vector<double>& a,
                 const std::vector<double>& b) {
  const std::string first = space.FromNumbers(a).value();
  const std::string second = space.FromNumbers(b).value();
  return space.Distance(space.Ref(first), space.Ref(second));
}

std::vector<double> DrawElements(Prng& prng, Element element, uint32_t dimensions) {
  std::vector<double> numbers(dimensions);
  for (double& number : numbers) {
    number = element == Element::kInt8    ? static_cast<double>(prng.Between(-128, 127))
             : element == Element::kUint8 ? static_cast<double>(prng.Below(256))
                                          : prng.Unit() * 6 - 3;
  }
  return numbers;
}

TEST(VectorSpace, EveryInstructionSetGivesTheBitsOfTheScalarKernel) {
  Prng prng(1);
  for (size_t type = 0; type < std::size(kElementNames); ++type) {
    const auto element = static_cast<Element>(type);
    for (uint32_t dimensions = 1; dimensions <= 100; ++dimensions) {
      const std::vector<double> a = DrawElements(prng, element, dimensions);
      const std::vector<double> b = DrawElements(prng, element, dimensions);
      for (const Metric metric : {Metric::kL2, Metric::kIp, Metric::kCosine}) {
        const float scalar = DistanceIn({element, dimensions, metric, Simd::kScalar}, a, b);
        for (const Simd simd : AvailableSimd()) {
          ASSERT_EQ(std::bit_cast<uint32_t>(DistanceIn({element, dimensions, metric, simd}, a, b)),
                    std::bit_cast<uint32_t>(scalar))
              << kElementNames[type] << " " << dimensions << " " << static_cast<int>(simd);
        }
      }
    }
  }
}

TEST(VectorSpace, MetricsOfEveryType) {
  for (size_t type = 0; type < std::size(kElementNames); ++type) {
    const auto element = static_cast<Element>(type);
    EXPECT_EQ(DistanceIn({element, 2, Metric::kL2}, {1, 2}, {4, 6}), 25);
    EXPECT_EQ(DistanceIn({element, 2, Metric::kIp}, {1, 2}, {4, 6}), -15);
    EXPECT_NEAR(DistanceIn({element, 2, Metric::kCosine}, {3, 4}, {8, 0}), 0.4, 1e-6);
    EXPECT_EQ(DistanceIn({element, 2, Metric::kCosine}, {0, 0}, {8, 0}), 1);
  }
}

TEST(VectorSpace, HalvesAreThoseOfIeee754) {
  const VectorSpace space(Element::kFloat16, 1, Metric::kL2);
  const auto bits = [&](double number) {
    const std::string stored = space.FromNumbers({&number, 1}).value();
    return static_cast<uint8_t>(stored[0]) | static_cast<uint8_t>(stored[1]) << 8;
  };
  EXPECT_EQ(bits(1), 0x3c00);
  EXPECT_EQ(bits(-2), 0xc000);
  EXPECT_EQ(bits(65504), 0x7bff);
  EXPECT_EQ(bits(0x1p-24), 0x0001);
  EXPECT_EQ(bits(1.0 / 3), 0x3555);
}

TEST(VectorSpace, RefusesWhatDoesNotFit) {
  const auto fits = [](Element element, double number) {
    return VectorSpace(element, 1, Metric::kL2).FromNumbers({&number, 1}).has_value();
  };
  EXPECT_FALSE(fits(Element::kFloat16, 65520));
  EXPECT_FALSE(fits(Element::kFloat32, 1e39));
  EXPECT_FALSE(fits(Element::kInt8, 128));
  EXPECT_FALSE(fits(Element::kUint8, -1));
  EXPECT_FALSE(fits(Element::kUint8, 0.5));
  const VectorSpace space(Element::kFloat32, 1, Metric::kL2);
  EXPECT_TRUE(space.FromBlob(std::string("\0\0\x80\x3f", 4)));
  EXPECT_FALSE(space.FromBlob(std::string("\0\0\xc0\x7f", 4)));  // NaN
  EXPECT_FALSE(space.FromBlob("abc"));
}

TEST(VectorSpace, AnOverflowIsInfinitelyFar) {
  EXPECT_EQ(DistanceIn({Element::kFloat32, 2, Metric::kIp}, {3e38, 3e38}, {3e38, -3e38}),
            std::numeric_limits<float>::infinity());
}

}  // namespace
}  // namespace norn::search
