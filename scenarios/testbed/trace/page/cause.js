// Finds the incident that matters most in a run, and tells it in a few sentences. Reads the page's data, and draws nothing.
/* exported Cause, interruptionsOf, lostCount, mainInterruption, servedSpans, shardName */
'use strict';

// The spans in which some node took a shard's writes, by shard and in the order of their beginnings.
function servedSpans(data) {
  const shards = new Map();
  const roles = data.spans.filter(span => span[1] === 1 && span[4] === 'primary');
  for (const [lane, track, from, to, value] of data.spans) {
    if (track !== 4 || value !== 'yes') continue;
    for (const [, , roleFrom, roleTo, , shard] of roles.filter(role => role[0] === lane && role[2] < to && role[3] > from)) {
      if (!shards.has(shard)) shards.set(shard, []);
      const spans = shards.get(shard), last = spans.findLast(span => span.lane === lane);
      if (last && last.to >= Math.max(from, roleFrom)) last.to = Math.min(to, roleTo);
      else spans.push({ lane, from: Math.max(from, roleFrom), to: Math.min(to, roleTo) });
    }
  }
  for (const spans of shards.values()) spans.sort((a, b) => a.from - b.from);
  return shards;
}

// Each time a primary stopped taking writes. `next` took them from `to` on, which may be before `from`; it is null if none did.
function interruptionsOf(data) {
  const all = [];
  for (const [shard, spans] of servedSpans(data)) {
    spans.forEach((span, i) => {
      if (span.to >= data.end || span.to < data.begun) return;
      const next = spans.find((other, j) => j !== i && other.to > span.to);
      const lost = data.lost.filter(([at, lane]) => lane === span.lane && at + data.bin > span.from && at <= span.to);
      all.push({ shard, old: span.lane, next: next ? next.lane : null, from: span.to, to: next ? next.from : data.end, lost });
    });
  }
  return all;
}

const lostCount = lost => lost.reduce((sum, [, , count]) => sum + count, 0);

// The one that lost most writes, else the longest; of a run that fails a check, the last before that.
function mainInterruption(data, all) {
  const failure = data.events.find(event => event[2] === 'check');
  const own = all.filter(one => one.next !== one.old || one.lost.length || faultsOf(data, one).some(fault => fault.lanes.includes(one.old)));
  const candidates = own.length ? own : all;
  const before = failure ? candidates.filter(one => one.from <= failure[0]) : [];
  const order = before.length ? (a, b) => b.from - a.from : (a, b) => lostCount(b.lost) - lostCount(a.lost) || (b.to - b.from) - (a.to - a.from);
  return [...before.length ? before : candidates].sort(order)[0];
}

// These faults slow or mislead a node, or cut off its clients. They stop a primary less often than the others.
const MILD_FAULTS = ['reset', 'slow_link', 'half_open', 'link_kill', 'loss', 'bandwidth', 'corrupt', 'clients_cut', 'clock_offset', 'clock_step', 'clock_drift'];
// These end a process at a later disk operation, or after its handover.
const DELAYED_ENDS = ['kill', 'power_loss', 'torn_writes', 'reordered_writes', 'stop'];
const INSTANT_S = 0.002;

// How directly a fault that was at work at `start` explains the interruption; 0 is most directly.
function remotenessOf(data, one, fault, start) {
  const spanAt = (lane, track, at) => data.spans.find(span => span[0] === lane && span[1] === track && span[2] <= at && at < span[3]) || [];
  const began = (track, values) => {
    const [, , from, , value] = spanAt(one.old, track, fault.at + INSTANT_S / 2);
    return values.includes(value) && Math.abs(from - fault.at) < 1e-5 && !values.includes(spanAt(one.old, track, fault.at - 1e-5)[4]);
  };
  if (MILD_FAULTS.includes(fault.kind)) return fault.lanes.includes(one.old) ? 6 : 7;
  const isOver = fault.lasts > 0 && fault.at + fault.lasts + INSTANT_S < start;
  const strikesShard = fault.lanes.some(lane => spanAt(lane, 1, fault.at - 1e-5)[5] === one.shard);
  if (fault.lanes.includes(one.old)) {
    const isGone = ['down', 'paused'].includes(spanAt(one.old, 0, start)[4]);
    if (isGone && !isOver && began(0, ['down', 'paused'])) return 0;
    if (DELAYED_ENDS.includes(fault.kind) && (isGone || fault.kind === 'stop')) return 1;
    if (!isOver && began(3, ['none'])) return 2;
  }
  if (isOver) return 5;
  return fault.lanes.includes(one.old) || strikesShard ? 3 : 4;
}

// The faults that explain the interruption most directly, the earliest first. The run does not show which of several was the cause.
function faultsOf(data, one) {
  const start = Math.min(one.from, one.to) + INSTANT_S / 2;
  const active = data.faults.filter(fault => fault.fate === 'struck' && fault.at <= start && start <= fault.at + fault.lasts + data.nodeTimeout + INSTANT_S);
  const remoteness = active.map(fault => remotenessOf(data, one, fault, start));
  return active.filter((_, i) => remoteness[i] === Math.min(...remoteness)).sort((a, b) => a.at - b.at);
}

// People count shards from 1, as the status does.
const shardName = shard => `shard ${shard + 1}`;

const FAULT_VERBS = {
  kill: 'was killed', crash: 'crashed', host_dead: 'fell silent with its host', zone: 'failed with its zone', pause: 'stood still',
  isolate: 'was cut off from the other nodes', stop: 'was told to stop', power_loss: 'lost power',
};

class Cause {
  constructor(data, one, all) {
    const [fault, ...rivals] = faultsOf(data, one);
    Object.assign(this, { data, one, all, fault, rivals, old: data.lanes[one.old] });
    this.began = this.fault ? this.fault.at : Math.min(one.from, one.to);
    this.arrows = data.arrows.filter(arrow => arrow[3] >= this.began - 0.001 && arrow[3] <= one.to);
    this.replaced = one.next !== null && one.next !== one.old;
    this.manual = this.arrows.some(([kind, , to]) => kind === 'manual' && to === one.old) || (!this.fault && this.replaced);
    const verdict = this.arrows.find(([kind, from, , , , words]) =>
      (kind === 'fail' && words.split(/[ ,:]+/).includes(this.old)) || (kind === 'request' && from === one.next && this.replaced));
    this.detected = verdict ? verdict[3] : null;
    this.recovered = this.findRecovery();
  }

  static time(t) { return t.toFixed(2) + ' s'; }
  names(lanes) { return [...new Set(lanes)].map(lane => this.data.lanes[lane]).sort().join(', ').replace(/, ([^,]*)$/, ' and $1'); }

  // When the shard's clients were answered again, and the last command from before had ended; null: not known.
  findRecovery() {
    const { data, one } = this, service = data.services[data.services.length === 1 ? 0 : one.shard];
    if (!service || one.next === null) return null;
    const first = Math.floor(one.to / data.bin);
    let last = service.answered.findIndex((count, bin) => bin >= first && count > 0);
    if (last < 0) return null;
    service.slowest.forEach((us, bin) => { if (bin > last && (bin + 1) * data.bin - us / 1e6 < one.to) last = bin; });
    return Math.max(one.to, (last + 0.5) * data.bin);
  }

  whatFailed() {
    const { one, fault } = this, who = `${this.old}, the primary${this.data.zones.length ? ' of ' + shardName(one.shard) : ''},`;
    const at = `At ${Cause.time(this.began)}`;
    if (!fault) return `${at} ${who} ${this.manual ? 'handed over' : 'stopped taking writes'}; no fault of the plan was at work.`;
    if (!fault.lanes.includes(one.old)) {
      return `${at} the fault ${fault.kind} struck${fault.lanes.length ? ' ' + this.names(fault.lanes) : ''}, and ${who} stopped taking writes at ${Cause.time(one.from)}.`;
    }
    const ranOn = one.from - fault.at > 0.05 ? ` It took writes for another ${Cause.time(one.from - fault.at)}.` : '';
    return `${at} ${who} ${FAULT_VERBS[fault.kind] || 'was struck by the fault ' + fault.kind}.${ranOn}`;
  }

  otherFaults() {
    const text = fault => `${fault.kind}${fault.lanes.length ? ' on ' + this.names(fault.lanes) : ''} since ${Cause.time(fault.at)}`;
    return this.rivals.length ? `Also at work: ${this.rivals.map(text).join('; ')}. The run does not show which of these faults, or whether all, stopped the writes.` : '';
  }

  replicas() {
    return this.data.spans.filter(([, track, from, to, value, shard]) =>
      track === 1 && value === 'replica' && shard === this.one.shard && from <= this.began && this.began < to).map(span => span[0]);
  }

  whoTookOver() {
    const { one } = this, replicas = this.replicas();
    const denials = this.arrows.filter(([kind, , to]) => kind === 'denial' && replicas.includes(to));
    if (this.replaced) {
      const voters = this.arrows.filter(([kind, , to]) => kind === 'grant' && to === one.next).map(arrow => arrow[1]);
      const why = this.manual ? 'it was asked to' : replicas.length === 1 ? 'it was the only replica' :
        denials.some(arrow => arrow[2] !== one.next && arrow[5].includes('more data')) ? 'it had the most data' : 'it was the first replica to win a majority';
      return `${this.data.lanes[one.next]} took over at ${Cause.time(one.to)}: ${why}${voters.length ? `, and ${this.names(voters)} voted for it` : ''}.`;
    }
    const asked = this.arrows.some(([kind, from]) => kind === 'request' && replicas.includes(from));
    const why = !replicas.length ? 'there was none' : this.detected === null ? `no majority declared ${this.old} failed` :
      denials.length ? `a voter answered "${denials.at(-1)[5].split(': ').at(-1)}"` : asked ? 'none got a majority of the votes' : 'none asked for votes';
    return `No replica took over: ${why}. ` + (one.next === null ? 'The run ended without a primary that takes writes.' :
      `${this.old} took writes again at ${Cause.time(one.to)}.`);
  }

  outage() {
    const { one, data } = this;
    if (one.to <= one.from) return `Both took writes for ${Cause.time(one.from - one.to)}, so there was no outage.`;
    const length = `Its slots took no writes for ${Cause.time(one.to - one.from)}`;
    const clients = this.recovered === null ? '' : ` The clients' recovery took another ${Cause.time(this.recovered - one.to)}.`;
    const others = this.all.filter(other => other.shard !== one.shard && other.from < one.to && other.to > one.from);
    const more = others.length ? ` Other shards stopped too, for up to ${Cause.time(Math.max(...others.map(other => other.to - other.from)))}.` : '';
    if (!this.replaced || this.manual || this.detected === null) return `${length}.${clients}${more}`;
    const detected = Math.max(one.from, this.detected);
    // A majority that is there declares a failure within two node timeouts.
    const timeouts = data.nodeTimeout ? (this.detected - this.began) / data.nodeTimeout : 0;
    const option = `cluster-node-timeout ${Math.round(data.nodeTimeout * 1000)}`;
    const waited = timeouts > 2 ? `, which waited for a majority of the votes, far beyond ${option},` :
      timeouts > 0.8 ? `, which waits for ${option},` : '';
    return `${length}: ${Cause.time(detected - one.from)} for detection${waited} and ${Cause.time(one.to - detected)} for the election.${clients}${more}`;
  }

  loss() {
    const { lost } = this.one, count = lostCount(lost), writes = count === 1 ? 'write is' : 'writes are';
    if (!count) return '';
    return `${count} ${writes} lost that ${this.old} acknowledged from ${Cause.time(lost[0][0])} to ${Cause.time(lost.at(-1)[0] + this.data.bin)}: ` +
      (this.replaced ? `${this.data.lanes[this.one.next]} took over without them.` : 'it came back without them.');
  }

  sentences() { return [this.whatFailed(), this.otherFaults(), this.whoTookOver(), this.outage(), this.loss()].filter(text => text); }

  // From before the fault until the clients have recovered.
  window() {
    const end = Math.max(this.one.from, this.one.to, this.recovered || 0), margin = Math.max(0.3, (end - this.began) / 4);
    return [Math.max(0, this.began - margin), Math.min(this.data.end, end + margin)];
  }
}
