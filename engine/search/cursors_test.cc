#include "engine/search/cursors.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "engine/search/testing.h"

namespace norn::search {
namespace {

RC_GTEST_PROP(HitQueues, GiveBackWhatTheyGot,
              (const std::vector<std::string>& keys, uint8_t step)) {
  Page pushed;
  for (size_t i = 0; i < 5 * keys.size(); ++i) {
    Hit& hit = pushed.hits.emplace_back();
    hit.key = "doc:" + keys[i % keys.size()];
    hit.fingerprint = ~uint64_t{i};
    hit.doubtful = i % 3 == 0;
    hit.score = static_cast<double>(i / 4 % 3);
    if (i % 2 == 0) hit.distances = {std::nullopt, static_cast<float>(i) / 3};
  }
  HitQueue queue;
  queue.PushBack(pushed.hits);
  Page popped;
  while (!queue.empty()) {
    const std::vector<Hit> hits = queue.PopFront();
    const size_t taken = std::min<size_t>(hits.size(), 1 + step);
    popped.hits.insert(popped.hits.end(), hits.begin(),
                       hits.begin() + static_cast<ptrdiff_t>(taken));
    queue.PushFront(std::span(hits).subspan(taken));
  }
  RC_ASSERT(HitsOf(popped) == HitsOf(pushed));
  for (size_t i = 0; i < pushed.hits.size(); ++i) {
    RC_ASSERT(popped.hits[i].fingerprint == pushed.hits[i].fingerprint);
    RC_ASSERT(popped.hits[i].doubtful == pushed.hits[i].doubtful);
  }
  RC_ASSERT(queue.UsedBytes() == size_t{0});
}

TEST(OpenCursors, OneThatIsClosedWhileItIsReadDoesNotComeBack) {
  const Cursors::Owner owner{DbIndex{0}, "idx", "reader"};
  const Instant start;
  auto cursor = std::make_unique<Cursors::Cursor>(Cursors::Cursor{owner, 1, Duration::Seconds(1)});
  cursor->Add({{"n", Value::Number(1)}});
  Cursors cursors;
  const uint64_t id = cursors.Open(cursor, 7, start).value();
  EXPECT_FALSE(cursors.Has(id, {DbIndex{0}, "idx", "another"}));
  cursor = cursors.Borrow(id);
  EXPECT_EQ(cursors.Borrow(id), nullptr);
  cursors.Expire(start + Duration::Seconds(2));
  EXPECT_EQ(cursors.UsedBytes(), cursor->UsedBytes()) << "a cursor that is being read is not idle";
  EXPECT_EQ(cursors.Close(id), nullptr);
  EXPECT_FALSE(cursors.Return(id, cursor, start));
  EXPECT_EQ(cursors.UsedBytes(), 0u);
}

}  // namespace
}  // namespace norn::search
