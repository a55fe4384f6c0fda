#pragma once
// One name for each node in all that is printed for people: "node3", as in logs and on pages. Checks know nodes by number, the
// engine by id and address; what they say is put into these names before anybody reads it.

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace norn::scenarios {

class NodeNames {
 public:
  // The next number's.
  void Add(std::string_view name, std::string_view ip);
  // The node has, or had, this id in its cluster.
  void AddId(size_t number, std::string_view id);

  // The text with "node 3", ids, their beginnings and addresses replaced by names.
  std::string In(std::string_view text) const;

 private:
  // A way to name a node at the beginning of a text: how long it is, and whose; 0: there is none.
  struct Found {
    size_t bytes = 0;
    size_t number = 0;
  };
  Found NumberAt(std::string_view text) const;
  Found IdAt(std::string_view text) const;
  Found AddressAt(std::string_view text) const;

  std::vector<std::string> names_;
  std::map<std::string, size_t, std::less<>> ids_;
  std::map<std::string, size_t, std::less<>> ips_;
};

}  // namespace norn::scenarios
