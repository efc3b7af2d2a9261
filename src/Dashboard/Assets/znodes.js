import { h } from './dom.js';
import { create, edit, remove } from './editor.js';
import { age, block, child, exact, number, size, text } from './format.js';
import { link } from './route.js';
import { badge, breadcrumbs, button, empty, filter, muted, nothing, pager, summary, table, title } from './widgets.js';

export const znodes = ({ path }) => ({
    source: 'znode',
    heading: () => title('Znodes', 'Browse the tree, or search the names and values under this znode.', searchForm({ path })),
    render: (data, { canWrite }) => [
        h('div', { class: 'bar', key: 'bar' }, breadcrumbs('znodes', data.path),
            canWrite && data.stat && !data.stat.owner && button('Add child', () => create(data.path, false))),
        cards(data, canWrite),
    ],
});

export const search = parameters => ({
    source: 'search',
    tab: 'znodes',
    heading: () => title('Search', 'Case-insensitive. A search stops after 1,000 results.', searchForm(parameters)),
    render: data => [
        h('div', { class: 'bar', key: 'bar' }, breadcrumbs('znodes', data.path)),
        summary(data.results.total, 'result', data.scan),
        data.scan.isComplete && h('p', { class: 'muted', key: 'time' }, 'Searched ', age(data.time, ' ago'), '. Search again to see later changes.'),
        data.results.total > 0
            ? h('div', { class: 'card', key: 'results' }, table('Results', [['Path'], ['Found in', 'w15']], data.results.items.map(item => ({
                key: item.path,
                cells: [h('a', { class: 'name', href: link('znodes', { path: item.path }) }, exact(item.path, 400)), badge(item.foundIn)],
            }))))
            : nothing(data.scan, 'No results', 'No znode under this path matches.'),
        pager(data.results),
    ],
});

function searchForm({ path, text: words = '', values }) {
    const input = h('input', { type: 'search', placeholder: 'Search', 'aria-label': 'Search', value: words, required: true, spellcheck: 'false' });
    const inValues = h('input', { type: 'checkbox', checked: values === 'true' });
    const onsubmit = event => {
        event.preventDefault();

        // The run number makes the dashboard search again instead of showing the earlier results.
        location.hash = link('search', { path, text: input.value.trim(), values: inValues.checked, run: Date.now() });
    };
    return h('form', { role: 'search', onsubmit }, input, h('label', null, inValues, 'Values'), h('button', { class: 'primary' }, 'Search'));
}

function cards(data, canWrite) {
    if (data.isDenied) return empty('No permission', 'The ACL of this znode does not permit the dashboard to read it.');
    if (!data.stat) return empty('No such znode', h('code', null, exact(data.path)), ' does not exist. It will appear here if it is created.');
    const hasChildren = data.stat.children > 0;
    return h('div', { class: 'split', key: 'znode' },
        hasChildren && children(data),
        h('div', { class: hasChildren ? 'stack' : 'split leaf', key: 'own' }, value(data, canWrite), details(data)));
}

function children(data) {
    const columns = [['Name'], ['Children', 'number w20'], ['Size', 'number w20']];
    const rows = data.children.items.map(item => ({
        key: item.name,
        cells: [
            [h('a', { class: 'name', href: link('znodes', { path: child(data.path, item.name) }) }, exact(item.name)),
                item.isEphemeral && [' ', badge('ephemeral', 'info')]],
            number(item.children),
            item.size == null ? '–' : size(item.size),
        ],
    }));
    return h('div', null,
        h('section', { class: 'card compact' },
            h('header', null, h('h2', null, 'Children ', muted(number(data.stat.children))), data.stat.children > 10 && filter('Filter children')),
            rows.length > 0 ? table('Children', columns, rows) : h('p', { class: 'muted' }, data.childrenProblem ?? 'No children match.')),
        pager(data.children));
}

function value({ path, stat, value }, canWrite) {
    const showParent = () => location.hash = link('znodes', { path: path.slice(0, path.lastIndexOf('/')) });
    return h('section', { class: 'card', key: 'value' },
        h('header', null,
            h('h2', null, 'Value ', muted(size(stat.size), value && stat.size > 0 && ` · ${value.format}`)),
            canWrite && value && h('div', { class: 'tools' },
                value.text != null && button('Edit', () => edit(path)),
                stat.children === 0 && path !== '/' && button('Delete', () => remove(path, value, showParent), 'caution'))),
        value && stat.size > 0
            ? block(value.text ?? value.hex, value.text == null ? 'binary' : 'text')
            : h('p', { class: 'muted' }, value ? 'The value is empty.' : 'The dashboard has no permission to read this znode.'));
}

const entries = acl => acl?.map(entry => h('div', null, h('code', null, text(entry.identity)), ' ', muted(entry.permissions))) ?? muted('No permission');

const inherited = ({ path, acl, notEnforcedBy, unanswered }) => [
    h('div', null, 'From ', h('a', { href: link('znodes', { path }) }, exact(path))),
    entries(acl),
    notEnforcedBy.length > 0 && h('p', { class: 'note warn' },
        'Inherited ACLs are not enforced, or not reported, by ', text(notEnforcedBy.join(', ')), '. Without them, this znode is open to every client.'),
    unanswered.length > 0 && h('p', { class: 'note warn' },
        text(unanswered.join(', ')), ' did not answer, so the dashboard cannot confirm that inherited ACLs are enforced there.'),
];

function details({ stat, acl, governing }) {
    const code = content => h('code', null, content);
    const facts = [
        ['Created', [age(stat.createdAt, ' ago'), ' ', muted(code(stat.created))]],
        ['Changed', [age(stat.modifiedAt, ' ago'), ' ', muted(code(stat.modified))]],
        ['Version', `${stat.version} (children ${stat.childrenVersion}, ACL ${stat.aclVersion})`],
        stat.owner && ['Ephemeral', ['owned by session ', code(stat.owner)]],
        governing && ['Inherited ACL', inherited(governing)],
        [governing ? 'Stored ACL' : 'ACL', entries(acl)],
    ];
    return h('section', { class: 'card', key: 'details' },
        h('header', null, h('h2', null, 'Details')),
        h('dl', null, facts.filter(Boolean).map(([name, content]) => [h('dt', null, name), h('dd', null, content)])));
}
