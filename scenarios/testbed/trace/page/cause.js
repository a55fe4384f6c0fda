// Finds the incident that matters most in a run, and tells it in a few sentences. Reads the page's data, and draws nothing.
/* exported Cause, interruptionsOf, lostCount, mainInterruption, servedSpans */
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
  const own = all.filter(one => one.next !== one.old || one.lost.length || faultOf(data, one)?.lanes.includes(one.old));
  const candidates = own.length ? own : all;
  const before = failure ? candidates.filter(one => one.from <= failure[0]) : [];
  const order = before.length ? (a, b) => b.from - a.from : (a, b) => lostCount(b.lost) - lostCount(a.lost) || (b.to - b.from) - (a.to - a.from);
  return [...before.length ? before : candidates].sort(order)[0];
}

// The last fault that was at work when the interruption began; one that struck that primary comes first.
function faultOf(data, one) {
  const start = Math.min(one.from, one.to) + 0.001;
  const active = data.faults.filter(fault => fault.fate === 'struck' && fault.at <= start && start <= fault.at + fault.lasts + data.nodeTimeout + 0.002);
  return active.findLast(fault => fault.lanes.includes(one.old)) || active.at(-1);
}

const FAULT_VERBS = {
  kill: 'was killed', crash: 'crashed', host_dead: 'fell silent with its host', zone: 'failed with its zone', pause: 'stood still',
  isolate: 'was cut off from the other nodes', stop: 'was told to stop', power_loss: 'lost power',
};

class Cause {
  constructor(data, one, all) {
    Object.assign(this, { data, one, all, fault: faultOf(data, one), old: data.lanes[one.old] });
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
    const { one, fault } = this, who = `${this.old}, the primary${this.data.zones.length ? ' of shard ' + one.shard : ''},`;
    const at = `At ${Cause.time(this.began)}`;
    if (!fault) return `${at} ${who} ${this.manual ? 'handed over' : 'stopped taking writes'}; no fault of the plan was at work.`;
    if (!fault.lanes.includes(one.old)) {
      return `${at} the fault ${fault.kind} struck${fault.lanes.length ? ' ' + this.names(fault.lanes) : ''}, and ${who} stopped taking writes at ${Cause.time(one.from)}.`;
    }
    const ranOn = one.from - fault.at > 0.05 ? ` It took writes for another ${Cause.time(one.from - fault.at)}.` : '';
    return `${at} ${who} ${FAULT_VERBS[fault.kind] || 'was struck by the fault ' + fault.kind}.${ranOn}`;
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

  sentences() { return [this.whatFailed(), this.whoTookOver(), this.outage(), this.loss()].filter(text => text); }

  // From before the fault until the clients have recovered.
  window() {
    const end = Math.max(this.one.from, this.one.to, this.recovered || 0), margin = Math.max(0.3, (end - this.began) / 4);
    return [Math.max(0, this.began - margin), Math.min(this.data.end, end + margin)];
  }
}
