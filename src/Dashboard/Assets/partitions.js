import { h } from './dom.js';
import { note } from './editor.js';
import { age, exact, number, text } from './format.js';
import { link } from './route.js';
import { badge, filter, muted, nothing, pager, processLabel, summary, table, title } from './widgets.js';

const tones = { Running: 'good', Failing: 'bad', Waiting: 'info', Unowned: 'info' };

export const partitions = ({ path }) => ({
    source: 'partitions',
    heading: () => path
        ? title(exact(path), 'All partitions, with the failing ones first.', filter('Filter by partition or owner'))
        : title('Partitions', "Each instance's share, and the partitions that fail, wait or have no owner.", filter('Filter by path, partition or owner')),
    render: ({ scan, list }) => [
        summary(list.total, 'partitioner', scan),
        list.total === 0 && nothing(scan, 'No partitioners found', 'A partitioned service appears here while an instance runs it.'),
        h('div', { class: 'stack', key: 'partitioners' }, list.items.map(item => card(item, Boolean(path)))),
        path && list.items[0]?.partitions.total === 0 && nothing(scan, 'No partitions', 'No instance has reported a partition yet.'),
        pager(path && list.total > 0 ? list.items[0].partitions : list),
    ],
});

function card(item, isOpen) {
    const href = link('partitions', { path: item.path });
    const more = item.partitions.total - item.partitions.items.length;
    return h('section', { class: 'card', key: item.path },
        h('header', null, h('h2', null, h('a', { href }, exact(item.path))), muted(item.summary)),
        item.warning && note('warn', item.warning),
        item.note && note('info', item.note),
        item.instances.length > 0 && instances(item.instances),
        item.partitions.total > 0 && rows(item.partitions.items),
        !isOpen && more > 0 && h('p', { key: 'more' }, h('a', { href: link('partitions', { path: item.path, filter: item.filter }) }, `And ${number(more)} more`)));
}

const instances = items => table('Instances', [['Instance'], ['Partitions', 'number w15'], ['Failing', 'number w12']], items.map(instance => ({
    key: instance.session,
    cells: [
        [processLabel(instance), instance.standby && muted(` ${instance.standby}`)],
        number(instance.partitions),
        instance.failing > 0 ? badge(number(instance.failing), 'bad') : '0',
    ],
})));

function detail({ state, next, exception }) {
    if (state === 'Waiting') return [processLabel({ identity: next }), ' waits for the owner to stop.'];
    if (state === 'Unknown') return muted('The owner has more failures than it can name.');
    return exception && h('code', null, text(exception));
}

const rows = items => table('Partitions', [['Partition', 'w25'], ['State'], ['Owner', 'w20'], ['Duration', 'number w12']], items.map(partition => ({
    key: partition.name,
    cells: [
        partition.lock ? h('a', { href: link('locks', { path: partition.lock }) }, exact(partition.name)) : exact(partition.name),
        [badge(partition.state === 'Unowned' ? 'No owner' : partition.state, `dot ${tones[partition.state] ?? ''}`), ' ', detail(partition)],
        partition.owner == null ? '–' : processLabel({ identity: partition.owner }),
        age(partition.since),
    ],
})));
