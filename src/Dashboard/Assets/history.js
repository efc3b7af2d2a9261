import { readLoaded } from './api.js';
import { otherRoots } from './applications.js';
import { h } from './dom.js';
import { confirm, note } from './editor.js';
import { age, count, exact, text } from './format.js';
import { link } from './route.js';
import { badge, breadcrumbs, button, empty, muted, table, title, toast } from './widgets.js';

const kinds = { gap: 'Writes that are not recorded', start: 'Start of the history' };

export const history = () => ({
    source: 'history',
    tab: 'configuration',
    heading: () => title('History', 'The last 50 changes. A rollback is a new change.'),
    render: (data, { canWrite }) => [
        h('div', { class: 'bar', key: 'bar' }, breadcrumbs('configuration', data.path),
            canWrite && data.revisions.length > 0 && button('Purge', () => purge(data.path), 'caution')),
        data.nested.length > 0 && h('nav', { class: 'chips', key: 'nested', 'aria-label': 'Other histories' },
            muted('Each of these roots has its own history:'),
            data.nested.map(path => h('a', { key: path, href: link('history', { path }) }, exact(path)))),
        otherRoots('history', [data.path, ...data.nested], data.revisions.length === 0),
        data.revisions.length > 0
            ? h('div', { class: 'card', key: 'revisions' }, revisions(data, canWrite))
            : data.nested.length === 0 && data.scan.isComplete && empty('No history', 'No change to ', h('code', null, exact(data.path)), ' is recorded.'),
    ],
});

function revisions(data, canWrite) {
    const columns = [['Revision', 'w12'], ['Keys', 'w30'], ['Author and message'], ['Changed', 'number w15'], ['', 'number w12 action']];
    return table('Revisions', columns, data.revisions.map((revision, i) => ({
        key: revision.number,
        cells: [
            [h('span', { class: 'name' }, revision.number), i === 0 && [' ', badge('current', 'info')],
                revision.undoneBy && [' ', badge('undone', revision.isRejected ? 'bad' : 'warn')]],
            revision.kind === 'change' ? keys(revision) : badge(revision.kind, revision.kind === 'gap' ? 'warn' : ''),
            revision.kind === 'change'
                ? [text(revision.author), revision.message && h('div', null, muted(text(revision.message, 1000)))]
                : muted(kinds[revision.kind]),
            age(revision.time, ' ago'),
            i > 0 && h('button', {
                type: 'button',
                'aria-label': `Compare with revision ${revision.number}`,
                onclick: () => compare(data.path, revision, canWrite),
            }, 'Compare'),
        ],
    })));
}

const keys = revision => [
    revision.keys.slice(0, 3).map(key => h('div', null, exact(key))),
    revision.keyCount > 3 && muted(`and ${revision.keyCount - 3} more`),
    revision.keyCount === 0 && muted('none'),
];

const undoWarning = ({ undoneBy, isRejected }) => undoneBy && (isRejected
    ? note('bad', `An instance rejected a value of this revision, and revision ${undoneBy} undid it. A rollback stores that value again.`)
    : note('warn', `Revision ${undoneBy} undid a change that this revision has. A rollback stores that change again.`));

/** `masked` is the open dialog of the same comparison, if the viewer asked for its hidden values. */
async function compare(path, revision, canWrite, masked) {
    const plan = await readLoaded('revision', { path, item: revision.number, reveal: Boolean(masked) }).catch(error => toast(error.message));
    if (!plan || (masked && !masked.open)) return;
    masked?.remove();
    if (document.querySelector('dialog')) return;
    const showValues = event => compare(path, revision, canWrite, event.target.closest('dialog'));
    const line = (tag, sign, value) => value != null && h(tag, { 'data-sign': sign }, text(value, 500));
    confirm(`Revision ${revision.number} of`, path, [
        h('p', null, `A rollback to this revision changes ${count(plan.total, 'key')}. `,
            !masked && plan.total > 0 && button('Show values', showValues)),
        plan.total > 0 && undoWarning(revision),
        plan.crossesGap && note('warn', 'Some later writes are not in the history. They can remain, or be overwritten.'),
        plan.total > 0 && h('div', { class: 'diff', tabindex: 0, role: 'group', 'aria-label': 'Changes' },
            plan.changes.map(change => [line('del', '-', change.before), line('ins', '+', change.after)]),
            plan.total > plan.changes.length && h('div', { class: 'gap' }, count(plan.total - plan.changes.length, 'more key'))),
    ], canWrite && plan.total > 0 && {
        label: plan.crossesGap ? 'Roll back across the gap' : revision.undoneBy ? 'Roll back anyway' : 'Roll back',
        name: 'rollback',
        body: { path, revision: revision.number, created: plan.seen, force: plan.crossesGap },
        done: 'Rolled back.',
    });
}

const purge = path => confirm('Purge the history of', path,
    h('p', null, 'This deletes all revisions with their old values. You cannot undo it.'),
    { label: 'Purge history', name: 'purge', body: { path }, done: 'Purged.' });
