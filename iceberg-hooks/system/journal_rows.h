#pragma once

#include <string>

#include "firn/gateway/journal.h"
#include "table_definition.h"

/// The columns of a journal table, which are those of AWS: docs/journal.md.
namespace firn::iceberg::system {

TableDefinition journal_definition(const gateway::JournalConfiguration& configuration);

/// Whether the change is one of an object or its metadata.
bool has_journal_row(const metadata::Change& change);
void append_journal_row(std::string& out, const metadata::Bucket& bucket, const metadata::Change& change);

}  // namespace firn::iceberg::system
