#include "invariants.h"

#include "model_table.h"

namespace firn::iceberg::compaction {
namespace {

/// Four data files of one row, the last in another partition, and a position delete on the third.
class CompactionInvariants : public testing::Test {
 protected:
  CompactionInvariants() {
    table.append(3);
    table.append(1, 1);
    table.append();
    table.files[4].kind = FileKind::position_deletes;
    table.files[4].scope = LiveFile::Scope::manifest;
    table.files[4].targets = {table.files[2].id};
    table.plan();
  }

  Output merged(const std::vector<std::size_t>& inputs, std::int64_t rows) const {
    Output output;
    for (const std::size_t index : inputs) output.inputs.push_back(table.view->find(table.files[index].id));
    output.pieces.emplace_back().file.emplace().record_count = rows;
    return output;
  }

  bool accepts(const std::vector<Output>& outputs, const std::vector<std::size_t>& removed) const {
    IdSet ids;
    for (const std::size_t index : removed) ids.insert(table.files[index].id);
    return check_rows_kept(*table.view, outputs, ids).has_value();
  }

  ModelTable table;
};

TEST_F(CompactionInvariants, NoRowIsLostRepeatedOrMovedToAnotherPartition) {
  EXPECT_TRUE(accepts({merged({0, 1}, 2)}, {0, 1}));
  EXPECT_FALSE(accepts({merged({0, 1}, 1)}, {0, 1}));
  EXPECT_FALSE(accepts({merged({0, 1}, 3)}, {0, 1}));
  EXPECT_FALSE(accepts({merged({0, 1}, 2)}, {0}));
  EXPECT_FALSE(accepts({merged({0, 1}, 2)}, {0, 1, 3}));
  EXPECT_FALSE(accepts({merged({0, 1}, 2), merged({1}, 1)}, {0, 1}));
  EXPECT_FALSE(accepts({merged({0, 3}, 2)}, {0, 3}));
}

TEST_F(CompactionInvariants, NoDeletedRowReturns) {
  EXPECT_FALSE(accepts({merged({0, 1}, 2)}, {0, 1, 4}));
  Output output = merged({1, 2}, 2);
  EXPECT_FALSE(accepts({output}, {1, 2, 4}));
  output.accounted = {table.files[4].id};
  EXPECT_TRUE(accepts({output}, {1, 2, 4}));
}

}  // namespace
}  // namespace firn::iceberg::compaction
