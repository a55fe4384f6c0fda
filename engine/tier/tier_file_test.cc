#include "engine/tier/tier_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "engine/tier/page_writer.h"
#include "engine/tier/testing.h"

namespace norn::tier {
namespace {

using ::testing::ElementsAre;
using Purpose = PageWriter::Purpose;

class TierFileTest : public ::testing::Test {
 protected:
  TierFileTest() {
    auto made = std::make_unique<MemoryBlockFile>();
    disk_ = made.get();
    file_.Attach(std::move(made));
  }

  // Returns the addresses of the values that were written.
  std::vector<ColdAddress> Write(const std::vector<std::string>& values,
                                 Purpose purpose = Purpose::kNewValues) {
    std::string records;
    for (const std::string& value : values) AppendRecord(RecordForm::kBytes, "k", value, &records);
    std::vector<ColdAddress> written;
    writer_.SurveyPages();
    status_ = writer_.Append(records, purpose, &written);
    return written;
  }
  std::vector<std::string> Read(const std::vector<ColdAddress>& addresses) {
    std::vector<std::string> values;
    file_.Read(addresses, Reading::kParks,
               [&](size_t, const Record& record) { values.emplace_back(record.value); });
    return values;
  }
  // Two such values do not fit into one page.
  std::string Large(char letter) const { return std::string(file_.page_bytes() / 2, letter); }

  TierFile file_{nullptr, kFileBytesMin,
                 [](std::string_view why) { throw std::runtime_error(std::string(why)); }};
  PageWriter writer_{file_};
  MemoryBlockFile* disk_ = nullptr;
  absl::Status status_;
};

TEST(ColdAddressTest, KeepsTheLargestOffsetLengthAndTag) {
  const ColdAddress address =
      ColdAddress::Of(kFileBytesMax - 8, kPageBytesMax - 8).WithTag(ColdAddress::kTagMax);
  EXPECT_EQ(address.offset(), kFileBytesMax - 8);
  EXPECT_EQ(address.size_bytes(), kPageBytesMax - 8);
  EXPECT_EQ(address.tag(), ColdAddress::kTagMax);
}

TEST(RecordTest, AnyFlippedBitOrOtherPlaceFailsTheCheck) {
  std::string record;
  AppendRecord(RecordForm::kBytes, "key", "value", &record);
  SealRecord(record, {.offset = 4096, .generation = 3});
  ASSERT_EQ(CheckRecord(record, {4096, 3})->value, "value");
  EXPECT_FALSE(CheckRecord(record, {4104, 3}));
  EXPECT_FALSE(CheckRecord(record, {4096, 4}));
  for (size_t bit = 0; bit < record.size() * 8; ++bit) {
    std::string damaged = record;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ 1 << bit % 8);
    EXPECT_FALSE(CheckRecord(damaged, {4096, 3})) << bit;
  }
}

TEST_F(TierFileTest, NeighboursAreReadInOneRequest) {
  const std::vector<std::string> values(10, std::string(1000, 'v'));
  EXPECT_EQ(Read(Write(values)), values);
  EXPECT_EQ(file_.Load(Counter::kReads), 1U);
}

TEST_F(TierFileTest, AFailedOrDamagedReadIsRepeatedOnce) {
  const std::vector<ColdAddress> written = Write({"a value of some length"});
  for (int* const fault : {&disk_->failing_reads, &disk_->damaged_reads}) {
    *fault = 1;
    EXPECT_THAT(Read(written), ElementsAre("a value of some length"));
    *fault = 2;
    EXPECT_THROW(Read(written), std::runtime_error);
  }
  EXPECT_EQ(file_.Load(Counter::kReadErrors), 4U);
}

TEST_F(TierFileTest, ALostWriteDoesNotShowTheRecordThatWasThereBefore) {
  const ColdAddress first = Write({Large('a')})[0];
  std::vector<ColdAddress> written;
  do {
    disk_->lost_writes = 1;
    written = Write({Large('b')});
  } while (written.at(0).word() != first.word());
  EXPECT_THROW(Read(written), std::runtime_error);
}

TEST_F(TierFileTest, APageIsNotReusedWhileARefIsLeft) {
  const ColdAddress kept = Write({Large('a')})[0];
  const ColdRef ref(file_, kept);
  for (size_t count = 0; count < 3 * file_.page_count(); ++count)
    ASSERT_EQ(Write({Large('b')}).size(), 1U);
  EXPECT_THAT(Read({kept}), ElementsAre(Large('a')));
}

TEST_F(TierFileTest, OnlyTheCleanerTakesTheLastFreePage) {
  std::vector<ColdRef> refs;
  while (status_.ok()) {
    for (const ColdAddress address : Write({Large('a')})) refs.emplace_back(file_, address);
  }
  EXPECT_TRUE(IsNoFreePage(status_));
  EXPECT_EQ(refs.size(), file_.page_count() - 1);
  EXPECT_EQ(Write({Large('b')}, Purpose::kCleaning).size(), 1U);
}

TEST_F(TierFileTest, APageThatOnlyRefsKeepIsReportedAndNotCleaned) {
  std::vector<ColdRef> refs;
  while (status_.ok()) {
    for (const ColdAddress address : Write({Large('a')})) refs.emplace_back(file_, address);
  }
  writer_.ForgetAttempts();
  const PageWriter::Survey survey = writer_.SurveyPages();
  EXPECT_TRUE(survey.has_pinned_page);
  EXPECT_FALSE(survey.page_to_clean);
}

TEST_F(TierFileTest, ShortRecordsFillTheRoomThatLongOnesHaveLeft) {
  const std::vector<ColdAddress> written = Write({Large('a'), Large('b')});
  for (const ColdAddress address : written) file_.AddValue(address);
  EXPECT_EQ(Write({"short"}).at(0).offset() / file_.page_bytes(),
            written.at(0).offset() / file_.page_bytes());
}

TEST_F(TierFileTest, AnUnfinishedPageIsCleanedBeforeAnyOther) {
  while (status_.ok()) {
    for (const ColdAddress address : Write({Large('a')})) file_.AddValue(address);
  }
  writer_.ForgetAttempts();
  const size_t first = writer_.SurveyPages().page_to_clean.value();
  writer_.CleanAgain(first);
  EXPECT_EQ(writer_.SurveyPages().page_to_clean, first);
  EXPECT_NE(writer_.SurveyPages().page_to_clean, first);
}

TEST_F(TierFileTest, AFailedWriteReturnsNoAddress) {
  disk_->failing_writes = 1;
  EXPECT_TRUE(Write({"one", "two"}).empty());
  EXPECT_FALSE(status_.ok());
  EXPECT_THAT(Read(Write({"three"})), ElementsAre("three"));
}

}  // namespace
}  // namespace norn::tier
