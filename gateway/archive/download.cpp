#include "archive/download.h"

#include <zlib.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "archive/selection.h"
#include "archive/zip_format.h"
#include "firn/base/try.h"

namespace firn::gateway {
namespace {

constexpr std::chrono::seconds kArchiveCheckTimeMax{5};
/// The central directory is sent in runs of about this size.
constexpr std::size_t kZipRunBytes = 64 << 10;

/// Gives each entry its offset.
ZipDirectory lay_out(Selection& selection) {
  ZipDirectory directory{.entries = selection.objects.size()};
  std::string records;
  for (SelectedObject& object : selection.objects) {
    object.entry.offset_bytes = directory.offset_bytes;
    append_zip_header(records, object.entry);
    append_zip_descriptor(records, object.entry);
    directory.offset_bytes += records.size() + object.entry.size_bytes;
    records.clear();
    append_zip_record(records, object.entry);
    directory.size_bytes += records.size();
    records.clear();
  }
  return directory;
}

/// Memory: the selection, and the reader of one object.
class ArchiveBody final : public ReplyBody {
 public:
  ArchiveBody(std::unique_ptr<InnerRequests> requests, Selection selection)
      : requests_(std::move(requests)), selection_(std::move(selection)), directory_(lay_out(selection_)) {
    append_zip_end(end_, directory_);
  }

  std::uint64_t length_bytes() const override { return directory_.offset_bytes + directory_.size_bytes + end_.size(); }

  Task<ByteView> next() override {
    if (unread_bytes_ > 0) co_return co_await next_contents();
    records_.clear();
    contents_.reset();
    if (opened_ > closed_) append_zip_descriptor(records_, selection_.objects[closed_++].entry);
    if (opened_ < selection_.objects.size()) {
      CO_TRY(co_await open_next());
    } else {
      append_directory();
    }
    co_return as_bytes(records_);
  }

 private:
  Task<> open_next() {
    const SelectedObject& object = selection_.objects[opened_++];
    append_zip_header(records_, object.entry);
    if (object.is_folder()) co_return Unit{};
    CO_TRY_LET(Reply reply, co_await requests_->read(Verb::get, selection_.prefix + object.key, object.etag));
    contents_ = std::move(reply.stream);
    if (!contents_ || contents_->length_bytes() != object.entry.size_bytes) {
      co_return error(Errc::source_changed, "an object does not have its listed size");
    }
    unread_bytes_ = object.entry.size_bytes;
    co_return Unit{};
  }

  Task<ByteView> next_contents() {
    CO_TRY_LET(const ByteView run, co_await contents_->next());
    if (run.empty() || run.size() > unread_bytes_) co_return error(Errc::internal, "an object has the wrong length");
    std::uint32_t& crc = selection_.objects[closed_].entry.crc32;
    crc = static_cast<std::uint32_t>(crc32_z(crc, reinterpret_cast<const Bytef*>(run.data()), run.size()));
    unread_bytes_ -= run.size();
    requests_->count_sent(run.size());
    co_return run;
  }

  void append_directory() {
    while (listed_ < selection_.objects.size() && records_.size() < kZipRunBytes) {
      append_zip_record(records_, selection_.objects[listed_++].entry);
      if (listed_ == selection_.objects.size()) records_ += end_;
    }
  }

  std::unique_ptr<InnerRequests> requests_;
  Selection selection_;
  const ZipDirectory directory_;
  std::string end_, records_;
  std::unique_ptr<ReplyBody> contents_;
  std::uint64_t unread_bytes_ = 0;
  // The numbers of entries whose header, descriptor and directory record have been produced.
  std::size_t opened_ = 0, closed_ = 0, listed_ = 0;
};

Task<> check_readable(InnerRequests& requests, const Selection& selection, const Clock& clock) {
  const auto deadline = clock.steady_now() + kArchiveCheckTimeMax;
  for (const SelectedObject& object : selection.objects) {
    if (clock.steady_now() >= deadline) break;
    if (!object.is_folder()) CO_TRY(co_await requests.read(Verb::head, selection.prefix + object.key, object.etag));
  }
  co_return Unit{};
}

}  // namespace

bool asks_for_archive(const Request& request) {
  return request.method == Verb::get && scope_of(request) == Scope::bucket && request.query.has("archive");
}

Task<Reply> download_archive(OuterRequest outer) {
  const Query& query = outer.request.query;
  auto requests = std::make_unique<InnerRequests>(outer);
  CO_TRY_LET(Selection selection, co_await select_objects(*requests, query, outer.port.archives));
  if (*query.find("archive") == "check") {
    CO_TRY(co_await check_readable(*requests, selection, outer.context.clock));
    co_return Reply{.status = 204};
  }
  Reply reply{.stream = std::make_unique<ArchiveBody>(std::move(requests), std::move(selection))};
  reply.add("Content-Type", "application/zip");
  co_return reply;
}

}  // namespace firn::gateway
