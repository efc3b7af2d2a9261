import { h } from './dom.js';
import { age, exact, number, text } from './format.js';
import { link } from './route.js';
import { badge, filter, muted, nothing, pager, processLabel, summary, table, title } from './widgets.js';

export const services = ({ path }) => ({
    source: 'services',
    heading: () => path
        ? title(exact(path), 'The instances of this service.')
        : title('Services', 'The registered instances that callers can choose from.', filter('Filter services')),
    render: ({ scan, root, searchStopped, list }) => [
        summary(list.total, path ? 'instance' : 'service', scan),
        searchStopped && h('p', { class: 'muted', key: 'stopped' },
            'The tree is too large to search completely. Services outside ', h('code', null, exact(root)), ' may be missing.'),
        list.total === 0 && nothing(scan, 'No services found', 'A service appears here while it has a registered instance.'),
        path
            ? list.total > 0 && h('div', { class: 'card', key: 'instances' }, instances(list.items))
            : h('div', { class: 'stack', key: 'services' }, list.items.map(item => service(item, root))),
        pager(list),
    ],
});

function service(item, root) {
    const place = item.isShared ? badge('Shared with all applications', 'info') : item.path !== `${root}/${item.name}` && muted(exact(item.path));
    const tone = item.available === item.total ? 'good' : item.available > 0 ? 'warn' : 'bad';
    return h('section', { class: 'card', key: item.path },
        h('header', null, h('h2', null, exact(item.name)), place,
            badge(`${number(item.available)} of ${number(item.total)} available`, tone)),
        instances(item.instances),
        item.total > item.instances.length
            && h('p', null, h('a', { href: link('services', { path: item.path }) }, `Show all ${number(item.total)} instances`)));
}

function endpoints({ address, port, sslPort }) {
    const host = address.includes(':') ? `[${address}]` : address;
    const line = (value, note) => h('div', null, h('code', null, text(value)), note && muted(note));
    return port == null && sslPort == null ? line(host || '–') : [port != null && line(`${host}:${port}`), sslPort != null && line(`${host}:${sslPort}`, ' TLS')];
}

function name({ id, process, path, isBrowsable }) {
    const label = process ? processLabel({ identity: process }) : text(id);
    return [
        isBrowsable ? h('a', { class: 'name', href: link('znodes', { path }) }, label) : h('span', { class: 'name' }, label),
        process && h('div', null, muted(text(id))),
    ];
}

const instances = items => table('Instances', [['Instance', 'w35'], ['Address'], ['State', 'w20'], ['Registered', 'number w15']], items.map(item => ({
    key: item.path,
    cells: [
        name(item),
        endpoints(item),
        [item.isAvailable ? badge('Available', 'dot good') : badge('Out of service', 'dot warn'), !item.isEphemeral && muted(' static')],
        age(item.since, ' ago'),
    ],
})));
