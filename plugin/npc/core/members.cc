// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/members.h"

#include <algorithm>

#include "base/ensure.h"

namespace weft::npc {

namespace {

constexpr std::size_t kPortKey = 8;  // behind the address: protocol and number, 4 bytes each

const MemberSet& set_of(const Definition& definition) {
  const auto* set = std::get_if<MemberSet>(&definition);
  ensure(set != nullptr, "only sets of pods have members");
  return *set;
}

// The value that a requirement demands; nullptr: others will do as well.
const std::string* only_value(const Requirement& requirement) {
  const bool one = requirement.op == Requirement::Operator::in && requirement.values.size() == 1;
  return one ? &requirement.values[0] : nullptr;
}

// What every pod of a selection shares: its namespace and a label, one of them, or nothing. Both,
// since many namespaces use the same few labels: "shop/app=web".
std::string anchor_of(const PodSelection& selection) {
  std::string out = selection.name_space;
  for (const Requirement& requirement : selection.namespaces.requirements()) {
    const std::string* name = only_value(requirement);
    if (name != nullptr && requirement.key == kNamespaceNameLabel) out = *name;
  }
  if (!out.empty()) out += "/";
  for (const Requirement& requirement : selection.pods.requirements()) {
    const std::string* value = only_value(requirement);
    if (value != nullptr) return out + requirement.key + "=" + *value;
  }
  return out;
}

// One pod, with the data that decides its membership in every set.
struct Candidate {
  const KnownPod& known;
  const Labels& labels;  // of its namespace
  std::vector<IpAddr> addresses;
  bool local = false;
};

void add_members(const MemberSet& set, const Candidate& pod, std::vector<Member>& out) {
  if (set.local_only && !pod.local) return;
  const bool selected = std::any_of(
      set.pods.begin(), set.pods.end(),
      [&](const PodSelection& selection) { return selection.matches(pod.known.pod, pod.labels); });
  for (const IpAddr& address : pod.addresses) {
    if (address.family() != set.family) continue;
    const bool wanted =
        selected || std::any_of(set.blocks.begin(), set.blocks.end(),
                                [&](const IpBlock& b) { return b.contains(address); });
    if (!wanted) continue;
    if (!set.port) out.push_back({.address = address});
    for (const NamedPort& port : pod.known.pod.ports) {
      const bool same =
          set.port && port.name == set.port->name &&
          (set.port->protocol == Protocol::any || set.port->protocol == port.protocol);
      if (same) out.push_back({address, port.protocol, port.number});
    }
  }
}

Elements no_keys(const MemberSet& set) {
  return {.key_size = IpAddr::unspecified(set.family).wire().size() + (set.port ? kPortKey : 0)};
}

// Keys have the order of their members.
void append_key(const Member& member, Bytes& out) {
  Writer writer(out);
  writer.bytes(member.address.wire());
  if (member.protocol == Protocol::any) return;
  writer.u8(static_cast<std::uint8_t>(member.protocol)).zeros(3).u16(member.number).zeros(2);
}

// A binary search: the offset at which the key is or belongs, and whether it is there.
std::pair<std::ptrdiff_t, bool> locate(const Elements& sorted, ByteView key) {
  std::size_t low = 0;
  for (std::size_t high = sorted.count(); low < high;) {
    const std::size_t middle = low + (high - low) / 2;
    if (as_text(sorted.key(middle)) < as_text(key)) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return {static_cast<std::ptrdiff_t>(low * sorted.key_size),
          low < sorted.count() && as_text(sorted.key(low)) == as_text(key)};
}

void flip(Elements& sorted, ByteView key) {
  const auto [offset, there] = locate(sorted, key);
  const auto place = sorted.keys.begin() + offset;
  if (there) {
    sorted.keys.erase(place, place + std::ssize(key));
  } else {
    sorted.keys.insert(place, key.begin(), key.end());
  }
}

std::vector<std::string_view> keys_in(const Elements& elements) {
  std::vector<std::string_view> out;
  out.reserve(elements.count());
  for (std::size_t i = 0; i < elements.count(); ++i)
    out.push_back(as_text(elements.key(i)));
  return out;
}

}  // namespace

void Members::keep(const Definitions& wanted, const Cluster& cluster) {
  bool changed =
      std::erase_if(sets_, [&](const auto& entry) { return !wanted.contains(entry.first); }) != 0;
  for (const auto& [name, definition] : wanted) {
    if (!std::holds_alternative<MemberSet>(*definition) || sets_.contains(name)) continue;
    add(name, definition, cluster);
    changed = true;
  }
  if (changed) rebuild_index();
}

void Members::add(const std::string& name, const std::shared_ptr<const Definition>& definition,
                  const Cluster& cluster) {
  const MemberSet& set = set_of(*definition);
  std::vector<Member> members;
  auto take = [&](const KnownPod& known) {
    const Labels labels = cluster.labels_of(known.pod.name_space);
    add_members(set, {known, labels, cluster.addresses_of(known), cluster.local(known)}, members);
  };
  if (set.blocks.empty()) {
    for (const PodSelection& selection : set.pods)
      cluster.each(selection, take);
  } else {
    cluster.each_pod(take);
  }
  std::sort(members.begin(), members.end());
  members.erase(std::unique(members.begin(), members.end()), members.end());
  Set made{.definition = definition, .members = no_keys(set)};
  made.members.keys.reserve(members.size() * made.members.key_size);
  for (const Member& member : members)
    append_key(member, made.members.keys);
  made.differs = made.members;
  sets_.emplace(name, std::move(made));
}

void Members::rebuild_index() {
  index_.clear();
  for (auto& [name, set] : sets_) {
    const MemberSet& definition = set_of(*set.definition);
    std::vector<std::string> anchors;
    anchors.reserve(definition.pods.size());
    for (const PodSelection& selection : definition.pods)
      anchors.push_back(anchor_of(selection));
    if (!definition.blocks.empty()) anchors.emplace_back();
    std::sort(anchors.begin(), anchors.end());
    anchors.erase(std::unique(anchors.begin(), anchors.end()), anchors.end());
    for (const std::string& anchor : anchors)
      index_[anchor].push_back(&set);
  }
}

Members::Share Members::share_of(const Cluster& cluster,
                                 const std::vector<std::string>& pods) const {
  Share out;
  std::vector<Member> members;
  for (const std::string& key : pods) {
    const KnownPod* known = cluster.find(key);
    if (known == nullptr || known->claims().empty()) continue;
    std::vector<Set*> sets;
    auto collect = [&](std::string_view anchor) {
      auto found = index_.find(anchor);
      if (found != index_.end())
        sets.insert(sets.end(), found->second.begin(), found->second.end());
    };
    const std::string inside = known->pod.name_space + "/";
    collect("");
    collect(inside);
    std::string pair;
    known->pod.labels.each([&](std::string_view label, std::string_view value) {
      pair.assign(inside).append(label).append("=").append(value);
      collect(pair);
      collect(std::string_view(pair).substr(inside.size()));
    });
    std::ranges::sort(sets);
    sets.erase(std::unique(sets.begin(), sets.end()), sets.end());
    const Labels labels = cluster.labels_of(known->pod.name_space);
    const Candidate pod{*known, labels, cluster.addresses_of(*known), cluster.local(*known)};
    for (Set* set : sets) {
      members.clear();
      add_members(set_of(*set->definition), pod, members);
      for (const Member& member : members)
        out.push_back({set, member});
    }
  }
  std::sort(out.begin(), out.end());
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

void Members::replace(const Share& before, const Share& after) {
  Share changed;
  std::set_symmetric_difference(before.begin(), before.end(), after.begin(), after.end(),
                                std::back_inserter(changed));
  Bytes key;
  for (const Entry& entry : changed) {
    key.clear();
    append_key(entry.member, key);
    flip(entry.set->members, key);
    flip(entry.set->differs, key);
  }
}

void Members::take_changes(const std::string& name, std::vector<ElementChange>& out) {
  Set& set = sets_.find(name)->second;
  const std::size_t key_size = set.members.key_size;
  for (auto verb : {ElementChange::Verb::remove, ElementChange::Verb::add}) {
    ElementChange change{.verb = verb, .set = name, .elements = {.key_size = key_size}};
    for (std::size_t i = 0; i < set.differs.count(); ++i) {
      const ByteView key = set.differs.key(i);
      const bool wanted = locate(set.members, key).second;
      if (wanted == (verb == ElementChange::Verb::add)) append(change.elements.keys, key);
    }
    if (!change.elements.keys.empty()) out.push_back(std::move(change));
  }
  set.differs.keys.clear();
}

void Members::compare(const std::string& name, const Elements* kernel) {
  Set& set = sets_.find(name)->second;
  // With keys of another size it is somebody else's set, which will refuse ours.
  if (kernel == nullptr || kernel->key_size != set.members.key_size) {
    set.differs = set.members;
    return;
  }
  const std::vector<std::string_view> wanted = keys_in(set.members);
  std::vector<std::string_view> there = keys_in(*kernel);
  std::sort(there.begin(), there.end());
  std::vector<std::string_view> differs;
  std::set_symmetric_difference(wanted.begin(), wanted.end(), there.begin(), there.end(),
                                std::back_inserter(differs));
  set.differs.keys.clear();
  for (const std::string_view key : differs)
    append(set.differs.keys, as_bytes(key));
}

void Members::compare(const std::map<std::string, Elements>& kernel) {
  for (const auto& [name, set] : sets_) {
    auto found = kernel.find(name);
    compare(name, found == kernel.end() ? nullptr : &found->second);
  }
}

std::vector<std::string> Members::changed() const {
  std::vector<std::string> out;
  for (const auto& [name, set] : sets_)
    if (!set.differs.keys.empty()) out.push_back(name);
  return out;
}

}  // namespace weft::npc
