#include "files.h"

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <string>
#include <string_view>

#include "embedded_files.h"

namespace firn::console {
namespace {

constexpr unsigned kNotModified = 304;

/// The component library writes <style> elements. Styles cannot load anything from another origin.
constexpr std::string_view kPagePolicy =
    "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' blob: data:; "
    "connect-src 'self'; worker-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

const EmbeddedFile* find_file(std::string_view path) {
  const auto files = embedded_files();
  const auto found = std::ranges::find(files, path, &EmbeddedFile::path);
  return found == files.end() ? nullptr : &*found;
}

/// Whether Accept-Encoding lists gzip without the weight 0.
bool accepts_gzip(std::string_view codings) {
  const std::size_t at = codings.find("gzip");
  if (at == std::string_view::npos) return false;
  const std::string_view entry = codings.substr(at, codings.find(',', at) - at);
  return entry.find("q=") == std::string_view::npos || entry.find_first_of("123456789") != std::string_view::npos;
}

}  // namespace

Result<gateway::ServiceResponse> file_response(const gateway::ConsoleRequest& request) {
  if (request.method() != "GET" && request.method() != "HEAD") return Errc::method_not_allowed;
  const bool is_asset = request.raw_path().starts_with("/assets/");
  const EmbeddedFile* file = find_file(request.raw_path());
  if (file == nullptr && !is_asset) file = find_file("/index.html");
  if (file == nullptr) return client_error(Errc::no_such_key, "This version of the console has no such file.");

  const bool is_rebased = file->path == "/index.html" && !request.base_path().empty();
  const bool gzip = !is_rebased && accepts_gzip(request.header("Accept-Encoding"));
  const std::string tag =
      '"' + std::string(file->digest) + (is_rebased ? request.base_path() : "") + (gzip ? "-gzip\"" : "\"");
  // The name of an asset has the hash of its content.
  gateway::ServiceResponse response{
      .headers = {{"Content-Type", std::string(file->content_type)},
                  {"Content-Security-Policy", std::string(kPagePolicy)},
                  {"Cross-Origin-Opener-Policy", "same-origin"},
                  {"Cache-Control", is_asset ? "public, max-age=31536000, immutable" : "no-cache"},
                  {"ETag", tag},
                  {"Vary", "Accept-Encoding"}}};
  if (request.header("If-None-Match").find(tag) != std::string_view::npos) {
    response.status = kNotModified;
    return response;
  }
  if (gzip) response.headers.emplace_back("Content-Encoding", "gzip");
  response.body = gzip ? file->gzipped : file->content;
  if (is_rebased) boost::replace_all(response.body, "\"/assets/", '"' + request.base_path() + "/assets/");
  return response;
}

}  // namespace firn::console
