// Asio's TLS code. It is a separate object so that a program without TLS does not link OpenSSL.
#include <boost/asio/ssl/impl/src.hpp>
