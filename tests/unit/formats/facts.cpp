#include "facts.h"

#include <cctype>
#include <cstdlib>
#include <sstream>
#include <stdexcept>

namespace firn::formats {
namespace {

bool is_word_letter(char letter) { return std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '_'; }

long leading_number(const std::string& line) {
  return std::isdigit(static_cast<unsigned char>(line[0])) != 0 ? std::strtol(line.c_str(), nullptr, 10) : -1;
}

/// False if `text` does not contain the words.
bool replace_words(std::string& text, const std::string& words, const std::string& replacement) {
  bool found = false;
  for (std::size_t at = text.find(words); at != std::string::npos; at = text.find(words, at)) {
    if ((at > 0 && is_word_letter(text[at - 1])) || is_word_letter(text[at + words.size()])) {
      ++at;
      continue;
    }
    text.replace(at, words.size(), replacement);
    at += replacement.size();
    found = true;
  }
  return found;
}

}  // namespace

bool operator<(const Fact& left, const Fact& right) {
  if (left.block != right.block) return left.block < right.block;
  const long left_number = leading_number(left.line);
  const long right_number = leading_number(right.line);
  return left_number != right_number ? left_number < right_number : left.line < right.line;
}

std::string format_facts(const Facts& facts) {
  std::string text, block;
  for (const Fact& fact : facts) {
    if (fact.block != block) text += (block = fact.block) + "\n";
    if (!fact.line.empty()) text += "  " + fact.line + "\n";
  }
  return text;
}

Facts parse_facts(const std::string& text) {
  Facts facts;
  std::istringstream lines(text);
  for (std::string line, block; std::getline(lines, line);) {
    if (line.empty() || line.starts_with('#')) continue;
    if (line.starts_with("  ")) {
      facts.insert({block, line.substr(2)});
    } else {
      facts.insert({block = line, ""});
    }
  }
  return facts;
}

Facts amend(Facts facts, const std::string& amendments) {
  std::istringstream lines(amendments);
  for (std::string line; std::getline(lines, line);) {
    if (line.empty() || line.starts_with('#')) continue;
    const std::size_t arrow = line.find(" =>");
    if (arrow == std::string::npos || arrow == 0) throw std::invalid_argument("not OLD => NEW: " + line);
    const std::string replacement = line.substr(std::min(arrow + 4, line.size()));
    Facts amended;
    for (const Fact& fact : facts) {
      std::string text = fact.text();
      if (replace_words(text, line.substr(0, arrow), replacement) && replacement.empty()) continue;
      const std::size_t colon = text.find(": ");
      amended.insert({text.substr(0, colon), colon == std::string::npos ? "" : text.substr(colon + 2)});
    }
    if (amended == facts) throw std::invalid_argument("this amendment changes nothing: " + line);
    facts = std::move(amended);
  }
  return facts;
}

Facts without(Facts facts, const Facts& removed) {
  for (const Fact& fact : removed) facts.erase(fact);
  return facts;
}

}  // namespace firn::formats
