// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/domain_name.h"

#include <algorithm>

#include "base/text.h"

namespace weft::dns {

std::string lower_case(std::string_view name) {
  std::string out(name);
  for (char& c : out)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return out;
}

std::string with_dot(std::string_view name) {
  std::string out(name);
  if (!out.ends_with('.')) out += '.';
  return out;
}

bool is_domain_name(std::string_view name) {
  if (name.size() < 2 || name.size() > kNameMax || !name.ends_with('.')) return false;
  name.remove_suffix(1);
  const auto fits = [](std::string_view label) {
    return !label.empty() && label.size() <= kLabelMax;
  };
  const auto speaks = [](char c) {
    const auto code = static_cast<unsigned char>(c);
    return code > 0x20 && code != 0x7f && c != '\\';
  };
  const auto labels = split(name, '.');
  return std::all_of(labels.begin(), labels.end(), fits) &&
         std::all_of(name.begin(), name.end(), speaks);
}

bool is_below(std::string_view name, std::string_view domain) {
  return name.size() > domain.size() + 1 && name.ends_with(domain) &&
         name[name.size() - domain.size() - 1] == '.';
}

std::string without_domain(std::string_view name, std::string_view domain) {
  if (!is_below(name, domain)) return std::string(name);
  return std::string(name.substr(0, name.size() - domain.size() - 1));
}

std::string registered_name(std::string_view name, std::string_view domain) {
  std::string whole = lower_case(with_dot(name));
  if (is_below(whole, domain)) return whole;
  if (!has_one_label(whole)) whole += "alias.";
  return whole.append(domain);
}

bool has_one_label(std::string_view name) {
  return name.size() > 1 && name.find('.') == name.size() - 1;
}

}  // namespace weft::dns
