import { h } from './dom.js';
import { number, size, text } from './format.js';
import { current, link } from './route.js';
import { badge, filter, muted, nothing, pager, table, title } from './widgets.js';

const states = { Valid: ['Valid', 'dot good'], Expiring: ['Expires soon', 'dot warn'], Expired: ['Expired', 'dot bad'] };

export const clients = () => ({
    source: 'clients',
    heading: () => title('Clients', 'Who is connected to the members, and with which certificate.', filter('Filter clients')),
    render: ({ unknown, applications, list }) => [
        h('div', { class: 'stack', key: 'clients' },
            unknown && h('p', { class: 'note', key: 'unknown' }, text(unknown, 1000)),
            applications.length > 0 && h('div', { class: 'card', key: 'applications' }, applicationTable(applications)),
            list.total > 0 && h('div', { class: 'card', key: 'identities' }, identityTable(list.items)),
            list.total === 0 && (current().parameters.filter ? applications.length === 0 : !unknown)
                && nothing(null, 'No clients found', 'A client appears here while its session is connected.')),
        pager(list),
    ],
});

const usage = (used, limit, format) => used == null ? muted('unknown') : [format(used), limit != null && muted(` of ${format(limit)}`)];

const applicationTable = items => table(
    'Applications',
    [['Application'], ['Sessions', 'number w15'], ['Znodes', 'number w25'], ['Data', 'number w25']],
    items.map(item => ({
        key: item.name,
        cells: [
            h('a', { class: 'name', href: link('znodes', { path: item.root }) }, text(item.name)),
            item.sessions,
            usage(item.znodes, item.maxZnodes, number),
            usage(item.bytes, item.maxBytes, size),
        ],
    })));

function expiry({ expires, state }) {
    const date = new Date(expires);
    return [badge(...states[state]), ' ', h('time', { datetime: date.toISOString() }, date.toLocaleString([], { dateStyle: 'medium', timeStyle: 'short' }))];
}

const identityTable = items => table(
    'Identities',
    [['Identity'], ['Sessions', 'number w10'], ['From', 'w20'], ['Key', 'w15'], ['Expiry', 'w30']],
    items.map((item, i) => ({
        key: `row-${i}`,
        cells: [
            [h('span', { class: 'name' }, text(item.identity)), item.application && h('div', null, muted(text(item.application)))],
            item.sessions > 0 ? number(item.sessions) : badge('Rejected', 'bad'),
            text(item.addresses, 500),
            item.key ? h('code', null, text(item.key)) : muted('No certificate'),
            item.key ? expiry(item) : '–',
        ],
    })));
