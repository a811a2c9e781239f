#include "vector_pack.h"

#include <utility>

#include "file_names.h"
#include "firn/base/try.h"
#include "firn/iceberg/table_files.h"

namespace firn::iceberg::compaction {
namespace {

constexpr std::size_t kPackBytesMax = 8 << 20;
/// Keeps the footer, which names each data file, within kPuffinFooterBytesMax.
constexpr std::size_t kPackVectorsMax = 2000;

}  // namespace

Task<Carried> VectorPack::carry(CarryTask& task, Piece& piece) {
  CO_TRY_LET(metadata::Encryption encryption, co_await encryption_for(context_.job, task));
  if (encryption != encryption_ || contents_.size() >= kPackBytesMax || blobs_.size() == kPackVectorsMax) {
    CO_TRY(co_await flush());
  }
  encryption_ = std::move(encryption);
  ScratchFile output(context_.job, table_, encryption_, kPackBytesMax);
  task.output_path = output.path();
  auto carried = co_await context_.worker.carry(task, &output);
  Result<> added;
  if (carried) piece.carried = carried->file;
  if (carried && piece.carried) added = co_await add(output, *piece.carried);
  CO_TRY(co_await output.discard());
  CO_TRY(added);
  co_return carried;
}

Task<> VectorPack::add(const ScratchFile& source, DataFile& vector) {
  CO_TRY_LET(const std::string file, co_await source.read(0, 2 * kDeletionVectorBytesMax));
  const auto blobs = read_puffin_footer(file);
  if (!blobs || blobs->size() != 1 || blobs->front().offset != vector.content_offset ||
      blobs->front().length != vector.content_size_bytes) {
    co_return client_error(Errc::unprocessable, "The worker wrote a malformed deletion vector.");
  }
  const PuffinBlob& blob = blobs_.emplace_back(blobs->front());
  contents_.append(file, static_cast<std::size_t>(blob.offset), static_cast<std::size_t>(blob.length));
  vectors_.push_back(&vector);
  co_return Unit{};
}

Task<> VectorPack::flush() {
  if (blobs_.empty()) co_return Unit{};
  std::string file = write_puffin(blobs_, std::exchange(contents_, {}), "Firn");
  const std::string& path = *written_.insert(new_deletes_path(table_)).first;
  for (std::size_t i = 0; i < blobs_.size(); ++i) {
    vectors_[i]->path = path;
    vectors_[i]->size_bytes = std::ssize(file);
    vectors_[i]->content_offset = blobs_[i].offset;
  }
  blobs_.clear();
  vectors_.clear();
  co_return co_await write_file(context_.job, path, std::move(file), encryption_);
}

}  // namespace firn::iceberg::compaction
