#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "firn/policy/policy.h"
#include "statement.h"

namespace firn::policy {

/// Evaluates statements for the action and the resource as the question names them.
class CompiledPolicy : public Policy {
 public:
  CompiledPolicy(Statements statements, Kind kind);

  Verdict evaluate(const Question& question) const override { return evaluate_by(question, Naming::any); }
  Verdict evaluate_table_denies(const Question& question) const final {
    return evaluate_by(question, Naming::table_deny);
  }
  bool has_table_denies() const final { return !table_denies_.empty(); }
  bool has_resource_mark() const final { return has_resource_mark_; }
  Dialect dialect() const final { return dialect_; }
  std::string_view sid(std::uint32_t statement) const final;
  bool is_public() const final;
  bool uses_key(std::string_view prefix) const final;
  const std::vector<Statement>& statements() const { return statements_; }

  /// A cheap test that rules out most statements without touching them. Each resource of a statement has one.
  struct Filter {
    std::uint64_t tail = 0;  ///< The last eight bytes of the resource's literal prefix.
    std::uint32_t actions = 0;
    std::uint16_t prefix_bytes = 0;  ///< 0: every resource passes.
    std::uint16_t statement = 0;
  };

 protected:
  enum class Naming : std::uint8_t {
    any,
    deliberate,  ///< NotAction names nothing, and an Allow must name the action without a wildcard.
    table_deny,
  };
  Verdict evaluate_by(const Question& question, Naming naming) const;
  Kind kind() const { return kind_; }

 private:
  void add_filters(std::uint16_t index);
  Verdict deny_other_names(const Question& question, const Lookup& lookup) const;
  Verdict match(const Question& question, Naming naming, const Lookup& lookup) const;

  Kind kind_;
  Dialect dialect_;
  bool has_resource_mark_;
  bool has_keys_ = false;
  std::vector<std::uint16_t> table_denies_;  // In ascending order.
  std::vector<Filter> filters_;
  std::vector<Statement> statements_;
};

/// The same, after it has translated the question into the one that MinIO asks.
PolicyPtr make_minio_policy(Statements statements, Kind kind);

}  // namespace firn::policy
