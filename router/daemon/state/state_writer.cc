// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/state_writer.h"

#include "base/ensure.h"

namespace weft::daemon {
namespace {

// Interval of trying again to write what the disk refused, even if nothing else is to be stored.
constexpr Duration kWriteAgainAfter = std::chrono::seconds(5);

}  // namespace

StateWriter::StateWriter(io::EventLoop& loop, Store& store)
    : loop_(loop), store_(store), retry_(loop, [this] { schedule(); }), helper_(loop) {
  if (auto loaded = store_.load()) durable_.emplace().allocator = std::move(loaded->allocator);
}

StateWriter::~StateWriter() {
  if (writing_) {
    written_.wait();
    // Its result is lost with the loop, and writing it twice does no harm.
    held_.changes.merge(writing_->changes);
    held_.settings.merge(writing_->settings);
  }
  (void)held_.write_to(store_);
}

void StateWriter::write(const std::vector<peer::StoreOp>& changes) {
  for (const peer::StoreOp& change : changes)
    held_.changes.insert_or_assign(thing_of(change), std::pair(++serial_, change));
  if (!changes.empty()) schedule();
}

void StateWriter::set(Setting setting, Write write) {
  held_.settings.insert_or_assign(setting, std::move(write));
  schedule();
}

void StateWriter::when_settled(std::function<void(bool)> done) {
  if (!busy()) return done(problem_.empty());
  waiting_.emplace(batch(), std::move(done));
}

std::string StateWriter::trouble() const {
  const Duration taken = writing_ ? loop_.now() - writing_since_ : Duration::zero();
  if (taken < kDiskStall) return problem_;
  return store_.path() + ": the disk has not completed a write in " +
         std::to_string(std::chrono::duration_cast<std::chrono::seconds>(taken).count()) + " s";
}

StateWriter::Thing StateWriter::thing_of(const peer::StoreOp& change) {
  const auto* owned = std::get_if<ipam::effect::StoreOwned>(&change);
  const auto* met = std::get_if<trust::StoreMet>(&change);
  const auto* name = std::get_if<peer::StoreName>(&change);
  std::string whose;
  if (owned != nullptr) whose = owned->owner;
  if (met != nullptr) whose = met->name.text();
  if (const auto* guest = std::get_if<trust::StoreGuest>(&change)) whose = guest->name.text();
  if (const auto* signer = std::get_if<trust::StoreSigner>(&change)) whose = signer->name.text();
  if (name != nullptr) {
    whose = name->entry.name + " " + name->entry.address.text() + " " + name->entry.container;
  }
  if (const auto* config = std::get_if<peer::StoreConfig>(&change)) {
    whose = std::to_string(static_cast<int>(config->document.kind));
  }
  return {change.index(), whose};
}

// Later in the loop, so that one commit serves all that this iteration changes.
void StateWriter::schedule() {
  if (!std::exchange(dirty_, true)) helper_.follow([this] { start(); });
}

void StateWriter::start() {
  if (!dirty_ || writing_) return;
  dirty_ = false;
  ++started_;
  writing_ = std::make_shared<Batch>(std::exchange(held_, {}));
  writing_since_ = loop_.now();
  auto written = std::make_shared<std::promise<void>>();
  written_ = written->get_future();
  const bool queued = helper_.run([this, batch = writing_, written]() -> io::HelperThread::Then {
    const Result<> result = batch->write_to(store_);
    written->set_value();
    return [this, result] {
      on_written(result);
    };
  });
  ensure(queued, "one batch is written at a time");
}

void StateWriter::on_written(const Result<>& result) {
  const std::shared_ptr<Batch> batch = std::exchange(writing_, nullptr);
  const bool was_refused = !problem_.empty();
  problem_ = result ? "" : store_.path() + ": " + to_string(result.error());
  retry_.arm(result ? std::nullopt : std::optional(loop_.now() + kWriteAgainAfter));
  if (result) {
    note_durable(*batch);
  } else {
    // merge() keeps the newer values that have come meanwhile.
    held_.changes.merge(batch->changes);
    held_.settings.merge(batch->settings);
  }
  if (result && was_refused && recovered_) recovered_();
  while (!waiting_.empty() && waiting_.begin()->first <= started_)
    waiting_.extract(waiting_.begin()).mapped()(result.has_value());
  start();
}

void StateWriter::note_durable(const Batch& batch) {
  if (!durable_) return;
  ipam::StoredAllocator& allocator = durable_->allocator;
  for (const auto& [thing, numbered] : batch.changes) {
    if (const auto* ring = std::get_if<ipam::effect::StoreRing>(&numbered.second)) {
      allocator.ring = ring->ring;
    } else if (const auto* owned = std::get_if<ipam::effect::StoreOwned>(&numbered.second)) {
      allocator.owned.erase(owned->owner);
      if (!owned->addresses.empty()) allocator.owned[owned->owner] = owned->addresses;
    }
  }
}

// The changes come last: they are one transaction, so a failed batch has stored none of them.
Result<> StateWriter::Batch::write_to(Store& store) const {
  for (const auto& [setting, write] : settings) {
    if (auto done = write(store); !done) return done;
  }
  std::map<std::uint64_t, const peer::StoreOp*> in_order;
  for (const auto& [thing, numbered] : changes)
    in_order.emplace(numbered.first, &numbered.second);
  std::vector<peer::StoreOp> all;
  all.reserve(in_order.size());
  for (const auto& [serial, change] : in_order)
    all.push_back(*change);
  return store.commit(all);
}

}  // namespace weft::daemon
