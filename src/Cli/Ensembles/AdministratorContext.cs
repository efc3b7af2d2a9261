using Coordination.Cli.Servers;
using Coordination.Protocol;

namespace Coordination.Cli.Ensembles;

/// <summary>Updates the context that <c>init</c> wrote, because the member list has neither the TLS ports nor those of the AdminServers.</summary>
internal static class AdministratorContext
{
    private static readonly AddressKind Client = new("", static folder => folder.TlsPort);
    private static readonly AddressKind Admin = new("https://", static folder => folder.AdminPort);

    /// <summary>Returns the new addresses of one kind, given the ensemble's folder.</summary>
    private delegate string[] Edit(string directory, AddressKind kind, string[] items);

    public static Task AddAsync(Invocation call, QuorumMember member, CancellationToken cancellationToken)
    {
        return UpdateAsync(call, Add, cancellationToken);

        string[] Add(string directory, AddressKind kind, string[] items)
        {
            if (AddressOf(member, directory, kind) is { } address)
                return Array.Exists(items, item => Is(item, address)) ? items : [.. items, $"{kind.Scheme}{address}"];

            bool isChart = Directory.Exists(Path.Combine(directory, ChartFiles.MemberFolder));
            bool hasHost = Array.Exists(items, item => member.Addresses[0].Host.Equals(Parse(item)?.Host, StringComparison.OrdinalIgnoreCase));
            if (kind == Client && !isChart && !hasHost)
                call.Output.Warning(Invariant($"{directory} has no folder with the ports of member {member.Id}. Add its addresses to your contexts."));
            return items;
        }
    }

    public static Task RemoveAsync(Invocation call, QuorumMember member, CancellationToken cancellationToken) => UpdateAsync(
        call,
        (directory, kind, items) => AddressOf(member, directory, kind) is { } address ? Array.FindAll(items, item => !Is(item, address)) : items,
        cancellationToken);

    /// <summary>The member's folder may already describe its new place, so its old address is the one on that host that no other member has.</summary>
    public static Task MoveAsync(Invocation call, QuorumMember from, QuorumMember to, QuorumMember[] others, CancellationToken cancellationToken)
    {
        bool hasMoved = from.Addresses[0] != to.Addresses[0];
        return UpdateAsync(call, Move, cancellationToken);

        bool IsOldHost(string host) => host.Equals(from.Addresses[0].Host, StringComparison.OrdinalIgnoreCase);

        string[] Move(string directory, AddressKind kind, string[] items)
        {
            int? ListedPort(QuorumMember member) => kind == Client ? member.SecureClientAddress?.Port : null;
            int? Port(QuorumMember member) => ListedPort(member) ?? (FolderOf(member, directory) is { } folder ? kind.PortIn(folder) : null);

            if (!hasMoved && ListedPort(from) == ListedPort(to))
                return items;

            int?[] taken = [.. others.Where(other => IsOldHost(other.Addresses[0].Host)).Select(Port)];
            HostPort[] own = [.. items.Select(Parse).OfType<HostPort>().Where(address => IsOldHost(address.Host) && !taken.Contains(address.Port))];
            if (own is not [var old] || taken.Contains(null))
                return items;

            HostPort moved = new(to.Addresses[0].Host, Port(to) ?? old.Port);
            return [.. items.Select(item => Is(item, old) ? $"{kind.Scheme}{moved}" : item).Distinct(StringComparer.OrdinalIgnoreCase)];
        }
    }

    /// <summary>Does nothing unless the context is beside the caller's certificate. The ensemble has changed, so a failure is only a warning.</summary>
    private static async Task UpdateAsync(Invocation call, Edit edit, CancellationToken cancellationToken)
    {
        string? certificate = (await call.Connection.GetSettingsAsync(cancellationToken)).TlsCert;
        if (Path.GetDirectoryName(certificate) is not { } directory)
            return;

        string file = Path.Combine(directory, EnsembleFiles.Context);
        if (!File.Exists(file))
            return;

        try
        {
            ConnectionContext context = await ContextFile.ReadAsWrittenAsync(call.Terminal, file, cancellationToken);
            ConnectionContext updated = context with
            {
                Server = context.Server is { } servers ? Apply(Client, context.Hosts) + ChrootOf(servers) : null,
                Admin = context.Admin is { } urls ? Apply(Admin, urls) : null,
            };
            if (updated == context)
                return;

            PrivateFile.Replace(file, ContextFile.Format(updated));
            call.Output.Note($"Updated the addresses in {file}. Repeat each 'coordination app add'.");
            await UpdateCopiesAsync(call, context with { TlsCert = certificate }, updated, cancellationToken);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CliException)
        {
            call.Output.Warning($"Cannot update {file} or its saved copy. {e.Message.TrimEnd('.')}. Correct the member's addresses by hand.");
        }

        // The last address stays, because an empty list would select the default server.
        string Apply(AddressKind kind, string list)
        {
            string[] items = list.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
            string[] edited = edit(directory, kind, items);
            return edited.Length == 0 || edited.SequenceEqual(items, StringComparer.Ordinal) ? list : string.Join(',', edited);
        }
    }

    /// <summary>Updates the saved contexts that have the caller's certificate, unless the user has given them other addresses.</summary>
    private static async Task UpdateCopiesAsync(Invocation call, ConnectionContext before, ConnectionContext after, CancellationToken cancellationToken)
    {
        ContextStore store = new(call.Terminal);
        foreach (string name in store.Names.ToArray())
        {
            ConnectionContext copy = await ContextFile.ReadAsWrittenAsync(call.Terminal, store.FileOf(name), cancellationToken);
            if ((copy.Server, copy.Admin, copy.TlsCert) != (before.Server, before.Admin, before.TlsCert))
                continue;

            PrivateFile.Replace(store.FileOf(name), ContextFile.Format(copy with { Server = after.Server, Admin = after.Admin }));
            call.Output.Note($"Updated the addresses in the context '{name}'.");
        }
    }

    private static string ChrootOf(string servers) => servers.IndexOf('/') is >= 0 and int slash ? servers[slash..] : "";

    private static MemberFolder? FolderOf(QuorumMember member, string directory) => MemberFolder.Find(directory, MemberFolder.NameOf(member.Id));

    private static HostPort? AddressOf(QuorumMember member, string directory, AddressKind kind) =>
        FolderOf(member, directory) is { } folder && folder.HasCertificateFor(member.Addresses[0].Host) && kind.PortIn(folder) is { } port
            ? new HostPort(member.Addresses[0].Host, port)
            : null;

    private static HostPort? Parse(string item) => HostPort.TryParse(item.Split("://")[^1].TrimEnd('/'), out HostPort address) ? address : null;

    private static bool Is(string item, HostPort address) => $"{Parse(item)}".Equals($"{address}", StringComparison.OrdinalIgnoreCase);

    private sealed record AddressKind(string Scheme, Func<MemberFolder, int?> PortIn);
}
