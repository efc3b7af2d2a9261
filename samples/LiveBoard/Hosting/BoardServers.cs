using System.Reactive.Linq;
using Coordination.Server;

namespace LiveBoard;

/// <summary>Lists, kills and restarts the servers of the embedded ensemble. The list is empty if there is none.</summary>
internal sealed class BoardServers(EmbeddedEnsemble? ensemble)
{
    // The last transaction ID changes without raising an event, so poll the servers twice a second.
    public IObservable<IReadOnlyList<ServerRow>> Rows { get; } = ensemble is null
        ? Observable.Return<IReadOnlyList<ServerRow>>([])
        : Poll(ensemble);

    public async Task<IReadOnlyList<ServerRow>> ReadAsync(CancellationToken cancellationToken) =>
        ensemble is null ? [] : await ReadRowsAsync(ensemble, cancellationToken);

    /// <summary>Stops a server abruptly, like <c>kill -9</c>.</summary>
    public Task KillAsync(long id) => ensemble?.KillAsync(id).AsTask() ?? Task.CompletedTask;

    public Task RestartAsync(long id, CancellationToken cancellationToken) =>
        ensemble?[id].IsRunning == false ? ensemble.RestartAsync(id, cancellationToken).AsTask() : Task.CompletedTask;

    private static IObservable<IReadOnlyList<ServerRow>> Poll(EmbeddedEnsemble ensemble) =>
        Observable.Interval(TimeSpan.FromMilliseconds(500)).StartWith(0)
            .Select(_ => Observable.FromAsync(token => ReadRowsAsync(ensemble, token)))
            .Concat();

    private static async Task<IReadOnlyList<ServerRow>> ReadRowsAsync(EmbeddedEnsemble ensemble, CancellationToken cancellationToken)
    {
        List<ServerRow> rows = [];
        foreach (EmbeddedMember member in ensemble.Members)
        {
            EmbeddedMemberFigures status = await member.GetFiguresAsync(cancellationToken);
            rows.Add(new ServerRow(member.Id, member.ConnectionString, $"{status.State}", $"0x{status.LastZxid:x}", status.Connections));
        }

        return rows;
    }
}
