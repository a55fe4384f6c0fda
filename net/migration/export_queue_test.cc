#include "net/migration/export_queue.h"

#include <gtest/gtest.h>

#include <string>

namespace norn::net {
namespace {

std::string SelectCommand(char db) {
  return std::string("*2\r\n$6\r\nSELECT\r\n$1\r\n") + db + "\r\n";
}

TEST(ExportQueueTest, SelectsADatabaseOnlyWhereItChanges) {
  ExportQueue queue;
  queue.Append(DbIndex{0}, "a");
  queue.Push({DbIndex{0}, "b"});
  queue.Append(DbIndex{3}, "c");
  EXPECT_EQ(queue.bytes(), 3U);
  EXPECT_EQ(queue.TakeMessage(1000), SelectCommand('0') + "ab" + SelectCommand('3') + "c");
  EXPECT_TRUE(queue.empty());
  EXPECT_EQ(queue.bytes(), 0U);
}

TEST(ExportQueueTest, EachMessageHasWholePiecesAndSelectsItsDatabase) {
  ExportQueue queue;
  queue.Push({DbIndex{2}, "first"});
  queue.Push({DbIndex{2}, "second"});
  EXPECT_EQ(queue.TakeMessage(1), SelectCommand('2') + "first");
  EXPECT_EQ(queue.bytes(), 6U);
  EXPECT_EQ(queue.TakeMessage(1), SelectCommand('2') + "second");
}

}  // namespace

}  // namespace norn::net
