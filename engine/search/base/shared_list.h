#pragma once
// SharedList: a list that only grows, and whose copies share the elements that they have in common. A copy takes constant time, so a
// definition that queries still read can be extended without copying it.
//
// Its elements lie in immutable runs, each of which points to the run before it. A new run absorbs the runs before it that are not more
// than twice as long, so there are O(log n) runs, and an element is copied O(log n) times (Bentley and Saxe, "Decomposable searching
// problems I", 1980).

#include <algorithm>
#include <cstddef>
#include <memory>
#include <span>
#include <utility>
#include <vector>

namespace norn::search {

template <typename T>
class SharedList {
 public:
  size_t size() const { return size_; }

  // Calls finish(run) on the new run, which ends with `added`. It may reorder the run.
  template <typename Finish>
  void Append(std::vector<T> added, Finish finish) {
    if (added.empty()) return;
    size_ += added.size();
    while (last_ != nullptr && last_->elements.size() <= 2 * added.size()) {
      added.insert(added.begin(), last_->elements.begin(), last_->elements.end());
      last_ = last_->before;
    }
    finish(added);
    last_ = std::make_shared<const Run>(Run{std::move(added), std::move(last_)});
  }
  void Append(std::vector<T> added) {
    Append(std::move(added), [](std::vector<T>&) {});
  }

  // Returns the runs, oldest first.
  std::vector<std::span<const T>> Runs() const {
    std::vector<std::span<const T>> runs;
    for (const Run* run = last_.get(); run != nullptr; run = run->before.get()) {
      runs.emplace_back(run->elements);
    }
    std::ranges::reverse(runs);
    return runs;
  }

  std::vector<T> ToVector() const {
    std::vector<T> all;
    all.reserve(size_);
    for (const std::span<const T> run : Runs()) all.insert(all.end(), run.begin(), run.end());
    return all;
  }

 private:
  struct Run {
    std::vector<T> elements;
    std::shared_ptr<const Run> before;
  };

  std::shared_ptr<const Run> last_;
  size_t size_ = 0;
};

}  // namespace norn::search
