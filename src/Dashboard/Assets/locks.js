import { write } from './api.js';
import { h, update } from './dom.js';
import { confirm, note, openDialog, sending } from './editor.js';
import { age, count, exact, number, text } from './format.js';
import { amended, link } from './route.js';
import { badge, button, filter, muted, nothing, pager, processLabel, summary, table, title, toast } from './widgets.js';

const kinds = { Mutex: 'mutex', ReaderWriterLock: 'reader-writer', Semaphore: 'semaphore', Election: 'latch' };
const namings = { Kazoo: 'kazoo', Medallion: 'DistributedLock' };

const lockWords = {
    page: 'locks', title: 'Locks', noun: 'lock', holder: 'Holder', waiters: 'Waiters', waiter: 'Waiting', member: 'contender',
    description: 'Holders and their waiters.', age: 'Since queued', asked: 'asked to release',
    advice: 'If a lock stays taken, see "A lock is stuck" in docs/recipes/locks.md.',
    hint: 'A lock appears here while a client holds it.',
};

const electionWords = {
    page: 'elections', title: 'Elections', noun: 'election', holder: 'Leader', waiters: 'Next in line', waiter: 'Standby', member: 'participant',
    description: 'Every election with its leader, and the participants that take over next.', age: 'Since joined',
    asked: 'handover pending',
    hint: 'An election appears here while it has a participant.',
};

const view = words => ({ path, sort }) => ({
    source: words.page,
    heading: () => path
        ? title(exact(path), ['The queue of this ', words.noun, '. ', h('a', { href: link('znodes', { path }) }, 'Show its znodes')])
        : title(words.title, [words.description, words.advice && ` ${words.advice}`], filter(`Filter by path or ${words.member}`)),
    render: ({ scan, list, failures, deadlocks, partitioners }, { canWrite }) => [
        failures.length > 0 && failing(failures),
        deadlocks.length > 0 && h('div', { key: 'deadlocks' }, deadlocks.map(deadlock => note('warn', deadlock))),
        (list.total > 0 || failures.length === 0)
            && h('div', { class: 'bar', key: 'bar' }, summary(list.total, path ? words.member : words.noun, scan), !path && orders(sort)),
        list.total > 0
            ? h('div', { class: 'card', key: 'list' }, (path ? queue : overview)(list, words, canWrite, path))
            : failures.length + partitioners.length === 0 && nothing(scan, path ? `No ${words.member}s` : `No ${words.noun}s found`, words.hint),
        pager(list),
        partitioners.length > 0 && grouped(partitioners),
    ],
});

export const locks = view(lockWords);
export const elections = view(electionWords);

const orders = current => h('nav', { class: 'chips', key: 'orders', 'aria-label': 'Sort by' }, muted('Sort by'),
    [['Path', undefined], ['Most waiters', 'waiters'], ['Oldest', 'age']].map(([label, sort]) =>
        h('a', { href: amended({ sort, page: null }), 'aria-current': sort === current && 'true' }, label)));

const failing = failures => h('section', { class: 'card', key: 'failures' },
    h('header', null, h('h2', null, 'Failing elected services'), muted("Each instance's log has the exception's message.")),
    table('Failures', [['Election', 'w35'], ['Instance', 'w20'], ['Exception'], ['Duration', 'number w12']], failures.map(failure => ({
        key: `${failure.path} ${failure.identity}`,
        cells: [
            h('a', { class: 'name', href: link('elections', { path: failure.path }) }, exact(failure.path)),
            processLabel(failure),
            [badge('Failing', 'dot bad'), ' ', h('code', null, text(failure.exception))],
            age(failure.since),
        ],
    }))));

const grouped = partitioners => h('div', { class: 'card', key: 'partitioners' }, partitioners.map(({ path, locks }) =>
    h('p', { key: path }, h('a', { class: 'name', href: link('partitions', { path }) }, exact(path)), ` has ${count(locks, 'partition lock')}.`)));

/** The leaders that this page has asked to resign. A leader removes the request from its znode as soon as it has read it. */
const resigning = new Set();

const asked = (contender, words) => [
    contender.isOverdue && [' ', badge('past its maximum hold time', 'warn')],
    (contender.isAsked || resigning.has(contender.path)) && [' ', badge(words.asked, 'warn')],
];

const details = contender => [
    contender.work && h('div', { key: 'work' }, h('code', null, text(contender.work))),
    contender.trace && h('div', { class: 'muted', key: 'trace' }, 'Trace ', h('code', null, contender.trace)),
];

const ask = (holder, lock) => holder.canAsk && h('button', {
    type: 'button',
    key: `ask ${holder.token}`,
    onclick: () => confirm('Ask to release', lock, [
        h('p', null, 'This asks ', processLabel(holder), ' to release the lock.'),
        note('info', 'The holder decides. It keeps the lock if its code does not handle release requests.'),
    ], { label: 'Send request', name: 'release', body: { path: holder.path, created: holder.token }, done: 'Request sent.' }),
}, 'Ask to release');

const breakLock = (holder, lock) => holder.canBreak && h('button', {
    type: 'button',
    key: `break ${holder.token}`,
    onclick: () => confirm('Break the lock', lock, [
        h('p', null, 'This takes the lock from ', processLabel(holder), ', which has the fencing token ', token(holder), '.'),
        details(holder),
        note('warn', "The holder's work may continue and overlap the next holder's, unless its writes are fenced. "
            + 'Holders from other libraries are not told.'),
    ], { label: 'Break the lock', name: 'break', body: { path: holder.path, created: holder.token }, done: 'The holder was removed.' }),
}, 'Break');

function confirmHandover(leader, election) {
    const notes = h('div', { role: 'alert' });
    const send = sending(notes, async () => {
        update(notes, note('info', 'Waiting for the new leader.'));
        resigning.add(leader.path);
        const reply = await write('handover', { path: leader.path, created: leader.token }).finally(() => resigning.delete(leader.path));
        dialog.close();
        toast(`The new leader is ${reply.leader}. ${reply.warning ?? ''}`.trim());
        dispatchEvent(new Event('written'));
    });
    const close = button('Close', () => dialog.close());
    const dialog = openDialog('Hand over', election,
        h('p', null, 'This asks ', processLabel(leader), ' to finish its work and resign. The next participant in line takes over.'), notes,
        h('footer', null, close, button('Request handover', send, 'danger')));
    close.focus();
}

const actions = (holder, path, words) => h('div', { class: 'holder-actions' }, words === lockWords
    ? [ask(holder, path), breakLock(holder, path)]
    : holder.isHolder && holder.token && button('Hand over', () => confirmHandover(holder, path)));

const actionColumn = canWrite => canWrite ? [['', 'number ask']] : [];

const token = contender => contender.token ? h('code', null, contender.token) : '–';

const lines = (contenders, show) => contenders.map(contender => h('div', { key: contender.path }, show(contender)));

const more = (total, shown) => total > shown.length && h('div', { class: 'muted', key: 'more' }, `and ${number(total - shown.length)} more`);

function labels(item, words) {
    const kind = words === electionWords && item.kind === 'Mutex' ? 'selector' : kinds[item.kind];
    return h('div', { class: 'labels' }, badge(kind),
        namings[item.naming] && badge(namings[item.naming], 'info'),
        item.naming === 'CuratorHonouringKazoo' && badge('Curator and kazoo may not exclude each other', 'warn'));
}

function overview(list, words, canWrite) {
    const columns = [[words.title.slice(0, -1), words === lockWords ? 'w25' : 'w30'], [words.holder], [words.age, 'number w12'], ['Fencing token', 'number w12'], [words.waiters]];
    return table(words.title, [...columns, ...actionColumn(canWrite)], list.items.map(item => {
        const mode = contender => item.kind === 'ReaderWriterLock' && muted(contender.isShared ? ' read' : ' write');
        return {
            key: `${item.kind} ${item.naming} ${item.path}`,
            cells: [
                [h('a', { class: 'name', href: link(words.page, { path: item.path }) }, exact(item.path)), labels(item, words)],
                [lines(item.holders, holder => [
                    h('span', { class: 'holder' }, processLabel(holder), mode(holder), asked(holder, words)),
                    item.holderCount === 1 && details(holder),
                ]), more(item.holderCount, item.holders)],
                lines(item.holders, holder => age(holder.since)),
                lines(item.holders, token),
                item.waiterCount === 0
                    ? muted('None')
                    : [lines(item.waiters, waiter => h('span', { class: 'waiter' }, processLabel(waiter), mode(waiter))), more(item.waiterCount, item.waiters)],
                ...canWrite ? [item.holderCount === 1 ? actions(item.holders[0], item.path, words) : item.holders.some(holder => holder.canBreak)
                    && h('a', { href: link(words.page, { path: item.path }) }, 'Choose a holder')] : [],
            ],
        };
    }));
}

function queue(list, words, canWrite, lock) {
    const columns = [['Client'], ['State', 'w15'], [words.age, 'number w12'], ['Fencing token', 'number w12'], ['Session', 'number w15']];
    return table('Queue', [...columns, ...actionColumn(canWrite)], list.items.map((contender, i) => ({
        key: contender.path,
        cells: [
            [muted(`${number((list.page - 1) * list.pageSize + i + 1)}. `),
                h('a', { class: 'name', href: link('znodes', { path: contender.path }) }, processLabel(contender)), details(contender)],
            [contender.isHolder ? badge(words.holder, 'good') : badge(words.waiter), contender.isShared && muted(' shared'), asked(contender, words)],
            age(contender.since),
            token(contender),
            contender.session ? h('code', null, contender.session) : '–',
            ...canWrite ? [actions(contender, lock, words)] : [],
        ],
    })));
}
