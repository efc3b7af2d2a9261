import { write } from './api.js';
import { h } from './dom.js';
import { ask, note } from './editor.js';
import { age, block, count, duration, exact, number, text } from './format.js';
import { link } from './route.js';
import { badge, button, empty, filter, muted, nothing, pager, processLabel, summary, table, title, toast } from './widgets.js';

export const queues = ({ path, item }) => ({
    source: 'queues',
    heading: () => !path ? title('Queues', 'The backlog of each queue, and its failing items.', filter('Filter queues'))
        : item ? title(exact(item), ['An item of ', h('a', { href: link('queues', { path }) }, exact(path)), '.'])
        : title(exact(path), 'All items: those that fail, those in work, and then the oldest.', filter('Filter by name')),
    render: (data, reply) => !path ? list(data, reply) : item ? content(path, data, reply) : one(path, data, reply),
});

function one(path, queue, reply) {
    if (!queue.isNoQueue) {
        return [card(queue, reply), queue.isRead && queue.rows.total === 0 && nothing(null, 'No items', 'The queue is empty.'), pager(queue.rows)];
    }
    return empty('No queue found', h('a', { href: link('znodes', { path }) }, exact(path)),
        queue.exists ? ' has no queue items, and no sign of a consumer.' : ' does not exist.', ' A queue appears here once it has an item.');
}

const list = ({ scan, hint, list }, reply) => [
    summary(list.total, 'queue', scan),
    list.total === 0 && nothing(scan, 'No queues found', hint),
    h('div', { class: 'stack', key: 'queues' }, list.items.map(queue => card(queue, reply, queue.rows.total - queue.rows.items.length))),
    pager(list),
];

function card(queue, reply, more) {
    const href = link('queues', { path: queue.path });
    return h('section', { class: 'card', key: queue.path },
        h('header', null, h('h2', null, h('a', { href }, exact(queue.path))),
            queue.isRead && muted(count(queue.depth, 'item'), queue.oldest && [', oldest ', age(queue.oldest)],
                `, ${number(queue.inWork)} in work, ${number(queue.failing)} failing`)),
        queue.gap && note('warn', queue.gap),
        queue.rows.items.length > 0 && rows(queue.path, queue.rows.items, reply),
        more > 0 && h('p', { key: 'more' }, h('a', { href }, `And ${number(more)} more`)));
}

const content = (path, item, reply) => !item.path ? empty('No such item', 'It has been completed or deleted.')
    : h('div', { class: 'stack', key: 'item' },
        h('section', { class: 'card' }, rows(path, [item], reply)),
        h('section', { class: 'card' },
            h('header', null, h('h2', null, 'Content'), item.total > 1 && muted(`${item.elements.length} of ${count(item.total, 'element')}`)),
            elements(item)));

function elements(item) {
    if (!item.elements) return h('p', { class: 'muted' }, 'The dashboard has no permission to read this item.');
    return (item.total > 0 ? item.elements : [{ text: '' }]).map(({ text, hex }) =>
        text === '' ? h('p', { class: 'muted' }, 'The content is empty.') : block(text ?? hex, text == null ? 'binary' : 'text'));
}

const state = (item, now) => [
    item.attempts > 0 && [badge(item.isParked ? 'Parked' : 'Failing', `dot ${item.keepsFailing ? 'bad' : 'warn'}`), ' '],
    item.consumer != null ? [badge('In work', 'dot info'), ' ', processLabel({ identity: item.consumer })]
        : item.isRetried ? muted('Retry requested. No consumer has taken the item yet.')
        : item.delayedUntil > now ? muted(`next attempt in ${duration(item.delayedUntil - now)}`)
        : item.attempts === 0 && badge('Waiting', 'dot'),
    item.exception && h('div', null, h('code', null, text(item.exception))),
];

const rows = (path, items, { canWrite, now }) => table('Items',
    [['Item', 'w20'], ['State'], ['Failed attempts', 'number w15'], ['Age', 'number w12'], ...canWrite ? [['Actions', 'w15']] : []],
    items.map(item => ({
        key: item.name,
        cells: [
            h('a', { class: 'name', href: link('queues', { path, item: item.name }) }, exact(item.name)),
            state(item, now),
            [number(item.attempts), item.crashes > 0 && muted(` (${number(item.crashes)} crashed)`)],
            age(item.put),
            ...canWrite ? [h('div', { class: 'tools' },
                item.attempts > 0 && button('Retry', () => confirmRetry(item)), button('Delete', () => confirmDelete(item), 'caution'))] : [],
        ],
    })));

async function send(action, { path, created }, force) {
    toast((await write(`queues/${action}`, { path, created, force })).message);
    dispatchEvent(new Event('written'));
}

const confirmRetry = item => ask(item.path, 'Retry', 'Retry item',
    `${item.isParked ? 'This gives the item fresh attempts.' : "This ends the item's delay."}${item.crashes > 0 ? ' Earlier attempts ended in a crash, and this one can too.' : ''}`, () => send('retry', item));

const confirmDelete = item => ask(item.path, 'Delete', item.consumer == null ? 'Delete item' : 'Delete item in work',
    text(item.warning, 1000), () => send('delete', item, item.consumer != null));
