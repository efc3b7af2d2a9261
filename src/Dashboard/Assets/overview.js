import { ownerOf } from './applications.js';
import { h } from './dom.js';
import { age, count, duration, exact, number, staleAfter, text } from './format.js';
import { link } from './route.js';
import { badge, muted, table, title } from './widgets.js';

const names = {
    ensemble: 'Ensemble', locks: 'Locks', elections: 'Elections', partitions: 'Partitions', services: 'Services', jobs: 'Jobs',
    queues: 'Queues', configuration: 'Configuration',
};

export const overview = () => ({
    source: 'overview',
    worksOffline: true,
    heading: () => title('Overview', 'What needs attention in the ensemble and in the applications that use it.'),
    render: ({ areas }, { connected }) => {
        const total = areas.reduce((sum, area) => sum + area.total, 0);
        return [
            verdict(areas, total),
            h('div', { class: 'areas', key: 'areas' }, areas.map(area => tile(area, connected))),
            total > 0 && h('div', { class: 'card', key: 'problems' }, problems(areas),
                areas.filter(area => area.total > area.problems.length).map(area => h('p', { key: area.name },
                    h('a', { href: pageOf(area) }, `${names[area.name]}: ${number(area.total - area.problems.length)} more`)))),
            areas.filter(area => area.fact).map(area => h('div', { class: 'card', key: area.name },
                h('p', null, text(area.fact, 800), ' ', area.name === 'locks'
                    ? h('a', { href: link(area.name, { sort: 'age' }) }, 'Show the oldest')
                    : h('a', { href: link(area.name) }, 'Show them')))),
        ];
    },
});

const pageOf = area => link(area.name, { sort: area.name === 'locks' && area.total > 0 && 'waiters' });

const isOld = area => area.isChecked && area.scanAge > staleAfter;

const toneOf = found => found.some(problem => problem.isSevere) ? 'bad' : 'warn';

/** Good news needs every check to have finished. */
function verdict(areas, total) {
    const suspicion = areas.find(area => area.suspicion)?.suspicion;
    const [label, tone] = total > 0 ? [`${count(total, 'problem')} found`, toneOf(areas.flatMap(area => area.problems))]
        : suspicion ? [suspicion, 'warn']
        : !areas.every(area => area.isChecked) ? ['Not everything has been checked', '']
        : areas.some(area => area.note && area.name === 'ensemble') ? ['Some servers could not be checked', 'warn']
        : areas.some(area => area.note) ? ['Some znodes could not be checked', 'warn']
        : areas.some(isOld) ? ['No problems found in the last scan', '']
        : ['No problems found', 'good'];
    return h('p', { class: `note dot verdict ${tone}`, key: 'verdict', role: 'status' }, label);
}

function tile(area, connected) {
    const [label, tone] = area.total > 0 ? [count(area.total, 'problem'), toneOf(area.problems)]
        : area.suspicion ? [area.suspicion, 'warn']
        : area.isChecked && area.note ? ['Partly checked', 'warn']
        : area.isChecked ? ['OK', isOld(area) ? '' : 'good']
        : area.error || !connected ? ['Not checked', 'warn'] : ['Checking', ''];
    return h('section', { class: 'card tile', key: area.name },
        h('h2', null, h('a', { href: pageOf(area) }, names[area.name])),
        h('div', null, badge(label, `dot ${tone}`), isOld(area) && muted(` ${duration(area.scanAge)} ago`)),
        area.summary && h('div', null, area.summary.replace(/(\d) /g, '$1\u00a0')),
        (area.error ?? area.note) && muted(text(area.error ?? area.note, 500)));
}

const problems = areas => table('Problems', [['Subject', 'w30'], ['Area', 'w15'], ['Problem'], ['Duration', 'number w12']],
    areas.flatMap(area => area.problems.map(problem => ({ area, ...problem }))).sort((a, b) => b.isSevere - a.isSevere).map(problem => ({
        key: JSON.stringify([problem.area.name, problem.path ?? problem.text, problem.subject]),
        cells: [
            [h('a', { class: 'name', href: link(problem.area.name, { path: problem.path, item: problem.item }) }, exact(problem.subject)),
                ownerOf(problem.path) && h('div', null, muted(text(ownerOf(problem.path))))],
            badge(names[problem.area.name], `dot ${toneOf([problem])}`),
            text(problem.text, 500),
            age(problem.since),
        ],
    })));
