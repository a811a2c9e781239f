#include "s3/system_tables/journal_document.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <utility>
#include <vector>

#include "firn/base/numbers.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "s3/encryption/sse_headers.h"
#include "s3/xml_reader.h"
#include "s3/xml_writer.h"

namespace firn::gateway {
namespace {

/// Errc::malformed_xml for another child, or a repeated one.
Result<> check_journal_elements(const XmlElement& parent, std::initializer_list<std::string_view> known) {
  const std::vector<XmlElement> children = parent.children();
  for (const XmlElement& child : children) {
    const bool is_known = std::ranges::count(known, child.name()) > 0;
    if (!is_known || std::ranges::count(children, child.name(), &XmlElement::name) > 1) return Errc::malformed_xml;
  }
  return Unit{};
}

Result<bool> is_enabled_word(std::string_view word) {
  if (word != "ENABLED" && word != "DISABLED") return Errc::malformed_xml;
  return word == "ENABLED";
}

Result<std::uint32_t> parse_record_expiration(const XmlElement& journal) {
  constexpr std::int32_t kDaysMin = 7;
  const std::optional<XmlElement> expiration = journal.child("RecordExpiration");
  if (!expiration) return Errc::malformed_xml;
  TRY(check_journal_elements(*expiration, {"Expiration", "Days"}));
  TRY_LET(const bool expires, is_enabled_word(expiration->child_text("Expiration")));
  if (!expires) {
    if (!expiration->child("Days")) return std::uint32_t{0};
    return client_error(Errc::invalid_request, "Days must not be set while record expiration is disabled.");
  }
  const auto days = parse_number<std::int32_t>(expiration->child_text("Days"));
  if (days && *days >= kDaysMin) return static_cast<std::uint32_t>(*days);
  return client_error(Errc::invalid_request, "Days must be a whole number from 7 to 2147483647.");
}

Result<metadata::Encryption> parse_journal_encryption(const XmlElement& element) {
  TRY(check_journal_elements(element, {"SseAlgorithm", "KmsKeyArn"}));
  const std::string_view algorithm = element.child_text("SseAlgorithm"), key = element.child_text("KmsKeyArn");
  if (algorithm != "AES256" && algorithm != "aws:kms") return Errc::malformed_xml;
  if ((algorithm == "AES256" && !key.empty()) || !is_kms_key_name(key)) {
    return client_error(Errc::invalid_request, "KmsKeyArn must name a KMS key, and needs the algorithm aws:kms.");
  }
  using enum metadata::EncryptionMode;
  return metadata::Encryption{.mode = algorithm == "AES256" ? sse_s3 : sse_kms, .kms_key = std::string(key)};
}

void render_journal_status(XmlWriter& xml, const Journal& journal) {
  const JournalConfiguration& configuration = journal.configuration;
  const bool has_failed = !journal.progress.failure.empty();
  xml.plain("TableStatus", has_failed ? "FAILED" : journal.progress.has_table ? "ACTIVE" : "CREATING");
  if (!has_failed && configuration.missed_changes == 0) return;
  xml.open("Error");
  xml.plain("ErrorCode", has_failed ? "InternalError" : "ChangesMissed");
  const std::string missed = fmt::format("Changes are missing from the table. The last gap ended at {}.",
                                         iso8601_seconds(configuration.missed_ms));
  xml.element("ErrorMessage", has_failed ? legible_in_xml(journal.progress.failure) : missed);
  xml.close("Error");
}

}  // namespace

Result<JournalConfiguration> parse_metadata_configuration(std::string_view text) {
  TRY_LET(const XmlDocument xml, XmlDocument::parse(text));
  const XmlElement root = xml.root();
  const std::optional<XmlElement> journal = root.child("JournalTableConfiguration");
  if (root.name() != "MetadataConfiguration" || !journal) return Errc::malformed_xml;
  TRY(check_journal_elements(
      root, {"JournalTableConfiguration", "InventoryTableConfiguration", "AnnotationTableConfiguration"}));
  for (const XmlElement& table : root.children()) {
    if (table.name() == journal->name()) continue;
    TRY_LET(const bool is_wanted, is_enabled_word(table.child_text("ConfigurationState")));
    if (is_wanted) return client_error(Errc::not_implemented, "Firn has a journal table, and no other metadata table.");
  }
  TRY(check_journal_elements(*journal, {"RecordExpiration", "EncryptionConfiguration"}));
  JournalConfiguration configuration;
  TRY_LET(configuration.retention_days, parse_record_expiration(*journal));
  if (const std::optional<XmlElement> encryption = journal->child("EncryptionConfiguration")) {
    TRY_LET(configuration.encryption, parse_journal_encryption(*encryption));
  }
  return configuration;
}

Result<std::uint32_t> parse_journal_update(std::string_view text) {
  TRY_LET(const XmlDocument xml, XmlDocument::parse(text));
  if (xml.root().name() != "JournalTableConfiguration") return Errc::malformed_xml;
  TRY(check_journal_elements(xml.root(), {"RecordExpiration"}));
  return parse_record_expiration(xml.root());
}

std::string render_metadata_configuration(const Journal& journal) {
  const std::string warehouse = fmt::format("arn:aws:s3tables:::bucket/{}", kJournalWarehouse);
  const std::string name_space = journal_namespace(journal.configuration.bucket);
  XmlWriter xml("GetBucketMetadataConfigurationResult");
  xml.open("MetadataConfigurationResult");
  xml.open("DestinationResult");
  xml.plain("TableBucketType", "aws");
  xml.element("TableBucketArn", warehouse);
  xml.element("TableNamespace", name_space);
  xml.close("DestinationResult");

  xml.open("JournalTableConfigurationResult");
  render_journal_status(xml, journal);
  xml.element("TableName", kJournalTable);
  xml.element("TableArn", fmt::format("{}/table/{}/{}", warehouse, name_space, kJournalTable));
  xml.open("RecordExpiration");
  const std::uint32_t days = journal.configuration.retention_days;
  xml.plain("Expiration", days == 0 ? "DISABLED" : "ENABLED");
  if (days != 0) xml.number("Days", days);
  xml.close("RecordExpiration");
  xml.close("JournalTableConfigurationResult");

  xml.open("InventoryTableConfigurationResult");
  xml.plain("ConfigurationState", "DISABLED");
  xml.close("InventoryTableConfigurationResult");
  xml.close("MetadataConfigurationResult");
  return std::move(xml).finish();
}

}  // namespace firn::gateway
