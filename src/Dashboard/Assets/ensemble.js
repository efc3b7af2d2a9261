import { h } from './dom.js';
import { count, number, text } from './format.js';
import { badge, muted, title } from './widgets.js';

const span = 60_000;
const minSpan = 15_000;
const minScale = 10;
const maxGap = 5000;
const roles = {
    Leader: ['Leader', 'info'], Follower: ['Follower', 'good'], Observer: ['Observer', 'good'], Standalone: ['Standalone', 'info'],
    NonVoter: ['Non-voter', 'warn'], ReadOnly: ['Read-only', 'warn'], NotServing: ['Not serving', 'warn'], Unreachable: ['No status', 'bad'],
};

/** The samples of the last minute, by server address. */
let history = new Map();

export const ensemble = () => ({
    source: 'ensemble',
    worksOffline: true,
    heading: () => title('Ensemble', 'Each server reports its own status. The plots show up to the last minute.'),
    render: data => {
        record(data);
        const answering = data.servers.filter(server => server.role !== 'Unreachable').length;
        return [
            h('p', { class: 'summary', key: 'summary' },
                h('strong', null, `${answering} of ${count(data.servers.length, 'server')} reporting`),
                data.acceptsWrites ? badge('Accepting writes', 'dot good')
                    : answering > 0 && badge(data.hasQuorum ? 'Writes are failing' : 'No quorum', 'dot bad')),
            data.hasQuorum && h('p', { class: `note ${data.faultTolerance > 0 && !data.unverified ? 'good' : 'warn'}`, key: 'tolerance' }, data.tolerance),
            data.unverified && h('p', { class: 'note', key: 'unverified' }, data.unverified),
            ...data.risks.map((risk, i) => h('p', { class: `note ${risk.isSevere ? 'bad' : 'warn'}`, key: `risk-${i}` }, text(risk.text, 1000))),
            h('div', { class: 'members', key: 'members' }, data.servers.map(server => member(server, history.get(server.address)))),
        ];
    },
});

function record({ time, servers }) {
    history = new Map(servers.map(server => {
        const samples = (history.get(server.address) ?? []).filter(sample => sample.time > time - span);
        const last = samples.at(-1);

        // A counter restarts with its server, and the zxid's counter with each epoch.
        const rate = name => last?.[name] != null && server[name] != null && server[name] >= last[name] && last.epoch === server.epoch
            ? Math.round((server[name] - last[name]) * 1000 / (time - last.time))
            : null;
        if (last?.time !== time) samples.push({ ...server, time, requests: rate('received'), writes: rate('counter') });
        return [server.address, samples];
    }));
}

function plot(label, samples, name, unit = '') {
    const now = samples.at(-1).time;
    const width = Math.max(minSpan, now - samples[0].time);
    const peak = Math.max(...samples.map(sample => sample[name] ?? 0));

    // All servers share one scale, so that their plots can be compared. A quiet ensemble does not fill it.
    const top = Math.max(minScale, ...[...history.values()].flat().map(sample => sample[name] ?? 0));
    const runs = [];
    samples.forEach((sample, i) => {
        if (sample[name] == null) return;
        if (samples[i - 1]?.[name] == null || sample.time - samples[i - 1].time > maxGap) runs.push([]);
        runs.at(-1).push([(100 - (now - sample.time) * 100 / width).toFixed(1), (38 - sample[name] * 34 / top).toFixed(1)]);
    });
    const line = run => `M${run[0]}L${run.join(' ')}`;
    const latest = samples.at(-1)[name];
    return h('figure', { key: name, title: `Peak: ${number(peak)}${unit}` },
        h('figcaption', null, muted(label), h('strong', null, number(latest), latest != null && unit)),
        h('svg', { viewBox: '0 0 100 40', preserveAspectRatio: 'none', role: 'img', 'aria-label': `${label}: at most ${number(peak)}${unit}` },
            h('path', { class: 'area', d: runs.map(run => `${line(run)}V40H${run[0][0]}Z`).join('') }),
            h('path', { class: 'line', d: runs.map(line).join('') })));
}

function member(server, samples) {
    const [role, tone] = roles[server.role];
    const facts = [
        ['Last zxid', h('code', null, server.zxid ?? '–')],
        ['Latency', `${number(server.latency)} ms average, ${number(server.maxLatency)} ms max`],
        ['Connections', number(server.connections)],
        ['Outstanding', count(server.outstanding ?? 0, 'request')],
        ['Znodes', number(server.znodes)],
        ['Version', text(server.version ?? '–')],
    ];
    return h('section', { class: 'card', key: server.address },
        h('header', null, h('h2', null, server.id ? [`Server ${server.id} `, muted(text(server.address))] : text(server.address)), badge(role, tone)),
        server.problem && h('p', { class: 'note bad' }, text(server.problem, 500)),
        h('div', { class: 'plots' },
            plot('Requests/s', samples, 'requests'),
            plot('Writes/s', samples, 'writes'),
            plot('Round trip', samples, 'roundTrip', ' ms'),
            server.role === 'Standalone' ? plot('Connections', samples, 'connections') : plot('Lag', samples, 'lag')),
        server.zxid && h('dl', null, facts.map(([name, value]) => [h('dt', null, name), h('dd', null, value)])));
}
