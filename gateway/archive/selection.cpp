#include "archive/selection.h"

#include <algorithm>
#include <set>
#include <utility>

#include "archive/entry_names.h"
#include "firn/base/numbers.h"
#include "firn/base/percent_decoding.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "s3/xml_reader.h"

namespace firn::gateway {
namespace {

/// A ZIP file ends with a directory of all its entries, so they stay in memory. One archive may use half of the pool.
constexpr std::size_t kSelectedObjectsMax = 100'000;
constexpr std::size_t kSelectionBytesMax = DocumentMemory::kBytesMax / 2;

std::string_view header_of_reply(const Reply& reply, std::string_view name) {
  const auto found = std::ranges::find(reply.headers, name, &TextPairs::value_type::first);
  return found == reply.headers.end() ? std::string_view() : found->second;
}

/// Collects the objects of a selection, which must arrive in the order of their keys.
class Selector {
 public:
  Selector(InnerRequests& requests, Selection& selection) : requests_(requests), selection_(selection) {}

  Task<> add_object(std::string name) {
    CO_TRY_LET(const Reply reply, co_await requests_.read(Verb::head, selection_.prefix + name, {}));
    co_return add(std::move(name), header_of_reply(reply, "ETag"), reply.head_length,
                  header_of_reply(reply, "Last-Modified"));
  }

  Task<> add_folder(std::string name) {
    std::string token;
    do {
      CO_TRY_LET(const Reply reply, co_await requests_.list(selection_.prefix + name, token));
      CO_TRY_LET(token, add_page(reply.content));
    } while (!token.empty());
    co_return Unit{};
  }

 private:
  /// Returns the token of the next page, or an empty one.
  Result<std::string> add_page(std::string_view listing) {
    TRY_LET(const XmlDocument page, XmlDocument::parse(listing));
    for (const XmlElement& row : page.root().children()) {
      if (row.name() != "Contents") continue;
      const std::string key = percent_decoded_leniently(row.child_text("Key"), PlusSign::plus);
      TRY(add(key.substr(selection_.prefix.size()), row.child_text("ETag"), parse_number(row.child_text("Size")),
              row.child_text("LastModified")));
    }
    return std::string(page.root().child_text("NextContinuationToken"));
  }

  Result<> add(std::string key, std::string_view etag, std::optional<std::uint64_t> size_bytes, std::string_view date) {
    if (etag.empty() || !size_bytes) return error(Errc::internal, "an object has no entity tag or no size");
    if (key.empty() && *size_bytes == 0) return Unit{};  // The marker of the archive's root.
    SelectedObject object{.key = std::move(key),
                          .etag = std::string(etag),
                          .entry = {.size_bytes = *size_bytes, .modified_ms = parse_date(date).value_or(0)}};
    object.entry.name = names_.name_of(object.key, object.is_folder());
    const std::size_t bytes = sizeof object + object.key.size() + etag.size() + object.entry.name.size();
    used_bytes_ += bytes;
    if (selection_.objects.size() == kSelectedObjectsMax || used_bytes_ > kSelectionBytesMax) {
      return client_error(Errc::invalid_request,
                          "An archive holds up to 100,000 objects, and fewer if their keys are long. Download the "
                          "folder in parts, or use an S3 client.");
    }
    if (!selection_.memory.grow(bytes)) {
      return client_error(Errc::slow_down, "Too many large archives are being downloaded. Try again later.");
    }
    selection_.objects.push_back(std::move(object));
    return Unit{};
  }

  InnerRequests& requests_;
  Selection& selection_;
  EntryNames names_;
  std::size_t used_bytes_ = 0;
};

/// Names of one level cannot overlap, and their order is that of the keys below them.
Result<std::set<std::string>> selected_names(const Query& query) {
  std::set<std::string> names;
  for (const Query::Parameter& parameter : query.parameters()) {
    if (parameter.name != "name") continue;
    const std::string& name = parameter.value;
    if (name.empty() || name.find('/') < name.size() - 1) {
      return client_error(Errc::invalid_argument, "A name must be that of an object or a folder in the prefix.");
    }
    names.insert(name);
  }
  return names;
}

}  // namespace

Task<Selection> select_objects(InnerRequests& requests, const Query& query, DocumentMemory& memory) {
  Selection selection{DocumentMemory::Share(memory)};
  if (const std::string* const prefix = query.find("prefix")) selection.prefix = *prefix;
  if (!selection.prefix.empty() && !selection.prefix.ends_with('/')) {
    co_return client_error(Errc::invalid_argument, "The prefix of an archive must end with a slash.");
  }
  CO_TRY_LET(const std::set<std::string> names, selected_names(query));
  Selector selector(requests, selection);
  if (names.empty()) CO_TRY(co_await selector.add_folder({}));
  for (const std::string& name : names) {
    const std::size_t before = selection.objects.size();
    Task<> adding = name.ends_with('/') ? selector.add_folder(name) : selector.add_object(name);
    CO_TRY(co_await std::move(adding));
    if (selection.objects.size() == before) {
      co_return client_error(Errc::no_such_key, "The folder " + selection.prefix + name + " does not exist.");
    }
  }
  if (selection.objects.empty()) co_return client_error(Errc::no_such_key, "The folder has no objects.");
  co_return std::move(selection);
}

}  // namespace firn::gateway
