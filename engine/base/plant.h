#pragma once
// Mistakes that real servers shipped, planted on purpose, so that the simulator can prove that it finds them.
//
//   if (NORN_PLANTED("B63")) return last_command_end;  // instead of the last transaction's
//
// The preset `plants` compiles them in (-DNORN_PLANTS) and `norn-sim run --plant ID` chooses one; in every other build
// the condition is the constant false and nothing of the mistake remains. Each id has a row in plant_table.h
// (ci/checks/check_citations.py).

#include <cstdint>
#include <string_view>

namespace norn {

// Returns a hash of the id (FNV-1a), which is never 0.
constexpr uint64_t PlantKey(std::string_view id) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char c : id) hash = (hash ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  return hash | 1;
}

consteval uint64_t ConstantPlantKey(std::string_view id) { return PlantKey(id); }

#ifdef NORN_PLANTS
inline constexpr bool kPlantsCompiledIn = true;
// The one thing in the house that is the same for all of a process: chosen once, at its start.
bool PlantIsChosen(uint64_t key);
#define NORN_PLANTED(id) (::norn::PlantIsChosen(::norn::ConstantPlantKey(id)))
#else
inline constexpr bool kPlantsCompiledIn = false;
#define NORN_PLANTED(id) (::norn::ConstantPlantKey(id) == 0)
#endif

// Chooses a mistake, before anything of the engine runs. Requires: kPlantsCompiledIn, and that plant_table.h has the id.
void ChoosePlant(std::string_view id);

}  // namespace norn
