#include "engine/search/vectors/vector_space.h"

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

TEST(VectorSpace, CompactDistancesAreEqualEverywhereAndWithinTheirBound) {
  Prng prng(2);
  for (uint32_t dimensions = 1; dimensions <= 200; ++dimensions) {
    const Element element = dimensions % 2 == 0 ? Element::kFloat32 : Element::kBFloat16;
    std::vector<double> a = DrawElements(prng, element, dimensions);
    std::vector<double> b = dimensions % 5 == 0 ? a : DrawElements(prng, element, dimensions);
    const double shift = dimensions % 3 == 0 ? 1e4 : 0;
    for (size_t i = 0; i < dimensions; ++i) a[i] += shift, b[i] += shift + 1e-3;
    for (const Metric metric : {Metric::kL2, Metric::kIp, Metric::kCosine}) {
      std::optional<float> scalar;
      for (const Simd simd : AvailableSimd()) {
        const VectorSpace full(element, dimensions, metric, simd);
        const std::string x = full.Compress(*full.FromNumbers(a));
        const std::string y = full.Compress(*full.FromNumbers(b));
        const float estimate = full.Compact().Distance({x.data()}, {y.data()});
        if (!scalar) scalar = estimate;
        ASSERT_EQ(estimate, *scalar) << dimensions;
        ASSERT_LE(std::fabs(estimate - DistanceIn(full, a, b)),
                  full.Compact().ErrorOf({x.data()}, {y.data()}, estimate))
            << dimensions;
      }
    }
  }
}

TEST(VectorSpace, PackedDistancesAreEqualEverywhereAndWithinTheirBound) {
  Prng prng(4);
  for (uint32_t dimensions = 1; dimensions <= 200; ++dimensions) {
    const Element element = dimensions % 2 == 0 ? Element::kInt8 : Element::kUint8;
    const std::vector<double> a = DrawElements(prng, element, dimensions);
    const std::vector<double> b = dimensions % 5 == 0 ? a : DrawElements(prng, element, dimensions);
    const auto metric = static_cast<Metric>(dimensions % 3);
    std::optional<float> scalar;
    for (const Simd simd : AvailableSimd()) {
      const VectorSpace full(element, dimensions, metric, simd);
      const CompactForm form = full.Compact().compact_form();
      const std::string probe = full.CompressProbe(*full.FromNumbers(a));
      const std::string x = full.Compress(*full.FromNumbers(a));
      const std::string y = full.Compress(*full.FromNumbers(b));
      const char* const other = y.data();
      float estimate = 0;
      form.Distances(probe.data(), {&other, 1}, &estimate);
      if (!scalar) scalar = form.Distance(probe.data(), other);
      ASSERT_EQ(estimate, *scalar) << dimensions;
      ASSERT_LE(std::fabs(estimate - DistanceIn(full, a, b)),
                form.ErrorOf(probe.data(), other, estimate))
          << dimensions;
      ASSERT_EQ(form.Between(x.data(), other),
                form.Distance(form.Unpacked(x.data()).data(), other));
    }
  }
}

TEST(VectorSpace, CompactDistancesOfSeveralAreThoseOfEach) {
  Prng prng(3);
  for (const Simd simd : AvailableSimd()) {
    for (const Metric metric : {Metric::kL2, Metric::kCosine}) {
      const VectorSpace full(Element::kFloat32, 70, metric, simd);
      const CompactForm form = full.Compact().compact_form();
      std::vector<std::string> kept(9);
      std::vector<const char*> others;
      std::vector<float> expected;
      for (std::string& next : kept) {
        next = full.Compress(*full.FromNumbers(DrawElements(prng, Element::kFloat32, 70)));
        others.push_back(next.data());
        expected.push_back(form.Distance(others[0], next.data()));
        std::vector<float> distances(others.size() + 1, -1);
        form.Distances(others[0], others, distances.data());
        ASSERT_EQ(distances.back(), -1);
        distances.pop_back();
        ASSERT_EQ(distances, expected);
      }
    }
  }
}

TEST(VectorSpace, CompactFormsOfExtremeElementsKeepTheirBound) {
  const std::vector<std::vector<double>> all = {
      {0, 0, 0}, {1e-44, -1e-44, 0}, {1e-20, 0, 3e-20}, {1, 1 + 0x1p-23, 1}, {1e18, -1e18, 1}};
  for (const Metric metric : {Metric::kL2, Metric::kIp}) {
    const VectorSpace full(Element::kFloat32, 3, metric);
    const CompactForm form = full.Compact().compact_form();
    for (const std::vector<double>& a : all) {
      for (const std::vector<double>& b : all) {
        const std::string x = full.Compress(*full.FromNumbers(a));
        const std::string y = full.Compress(*full.FromNumbers(b));
        const float estimate = form.Distance(x.data(), y.data());
        EXPECT_LE(std::fabs(estimate - DistanceIn(full, a, b)),
                  form.ErrorOf(x.data(), y.data(), estimate))
            << a[0] << " " << b[0];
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

TEST(VectorSpace, ACosineDoesNotOverflow) {
  EXPECT_NEAR(DistanceIn({Element::kFloat32, 2, Metric::kCosine}, {3e38, 3e38}, {3e38, 0}),
              0.2928932, 1e-6);
}

TEST(VectorSpace, AnOverflowIsInfinitelyFar) {
  EXPECT_EQ(DistanceIn({Element::kFloat32, 2, Metric::kIp}, {3e38, 3e38}, {3e38, -3e38}),
            std::numeric_limits<float>::infinity());
}

}  // namespace
}  // namespace norn::search
