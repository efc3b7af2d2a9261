using System.CommandLine;
using System.Globalization;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Ensembles;

/// <summary>Reads, changes and shows the member list for the <c>members</c> commands.</summary>
internal static class Membership
{
    /// <summary>Reads the current member list, and throws if the server is standalone.</summary>
    public static async Task<QuorumConfiguration> ReadAsync(ICoordinationClient client, CancellationToken cancellationToken)
    {
        await client.SyncAsync(ZnodePath.Root, cancellationToken);
        return await client.GetConfigAsync(cancellationToken)
            ?? throw new CliException(ExitCodes.Rejected, "The server is standalone, so it has no members.");
    }

    /// <summary>Creates the option that skips <see cref="ChangeGuard"/>.</summary>
    public static Option<bool> ForceOption() => new("--force")
    {
        Description = "Make the change even if a new voter is not running, or if no fault tolerance remains.",
        Arity = ArgumentArity.Zero,
    };

    /// <summary>Replaces the member list, and returns the new one. Fails if the change is unsafe or the list was changed concurrently.</summary>
    public static async Task<QuorumConfiguration> ChangeAsync(
        Invocation call, ICoordinationClient client, QuorumConfiguration current, QuorumMember[] members, bool force,
        CancellationToken cancellationToken)
    {
        if (current.IsHierarchical)
            throw new CliException(
                ExitCodes.Rejected, "The ensemble uses groups. Change them together with the members, with the SDK's ReconfigureAsync.");

        if (!force)
            await ChangeGuard.RequireSafeAsync(call, current, new(members, current.Version), cancellationToken);
        return await ReplaceAsync(client, current, members, cancellationToken);
    }

    /// <summary>Replaces the member list without a safety check, and returns the new one. Fails if the list was changed concurrently.</summary>
    public static async Task<QuorumConfiguration> ReplaceAsync(
        ICoordinationClient client, QuorumConfiguration current, QuorumMember[] members, CancellationToken cancellationToken)
    {
        // Send the complete member list, because an incremental reconfig rejects a member that lists no client port.
        var wanted = new QuorumConfiguration(members, current.Version);
        QuorumConfiguration result;
        try
        {
            result = await client.ReconfigureAsync(new() { Members = wanted, ExpectedVersion = current.Version }, cancellationToken);
        }
        catch (CoordinationException e) when (e.Code == ErrorCode.ConnectionLoss)
        {
            // If the change replaced the leader, the connection can close even though the change was committed, so read the list again.
            result = await ReadAsync(client, cancellationToken);
            if (!result.HasSameMembers(wanted))
                throw;
        }
        catch (CoordinationException e) when (Explain(e.Code, wanted) is { } reason)
        {
            throw new CliException(CliException.CodeOf(e.Code), $"The members were not changed. {reason}", e);
        }

        return result;
    }

    public static void ShowChanged(Invocation call, QuorumConfiguration result)
    {
        Show(call, result);
        if (EnsembleChecks.VoterAdvice(result) is { } advice)
            call.Output.Warning(advice);
    }

    public static void Show(Invocation call, QuorumConfiguration configuration)
    {
        var members = configuration.Members.Select(static member => new
        {
            member.Id,
            Role = member.IsParticipant ? "voter" : "observer",
            member.Addresses[0].Host,
            member.Addresses[0].QuorumPort,
            member.Addresses[0].ElectionPort,
            ClientAddress = member.ClientAddress?.ToString(),
            SecureClientAddress = member.SecureClientAddress?.ToString(),
        });
        if (call.Json)
        {
            call.Output.Json(new { Version = Formats.Hex(configuration.Version), Members = members });
            return;
        }

        string[] IfTls(string cell) => ListsTlsPort(configuration) ? [cell] : [];
        call.Output.Table(
            ["ID", "ROLE", "HOST", "QUORUM PORT", "ELECTION PORT", "CLIENT ADDRESS", .. IfTls("TLS ADDRESS")],
            members.Select(IReadOnlyList<string?> (member) =>
            [
                Text(member.Id), member.Role, member.Host, Text(member.QuorumPort), Text(member.ElectionPort), member.ClientAddress ?? "-",
                .. IfTls(member.SecureClientAddress ?? "-"),
            ]));
    }

    public static IEnumerable<HostPort> Listeners(QuorumMember member) => member.Addresses
        .SelectMany(address => new[] { address.QuorumPort, address.ElectionPort, member.ClientAddress?.Port, member.SecureClientAddress?.Port }
            .OfType<int>().Select(port => new HostPort(address.Host.ToLowerInvariant(), port)));

    /// <summary>Parses a member from the command line. The options override its ports and its role.</summary>
    public static QuorumMember Parse(string argument, int? clientPort, int? tlsPort, bool isObserver)
    {
        string text = argument.Trim();
        string line = text.StartsWith("server.", StringComparison.Ordinal) ? text["server.".Length..] : text;
        try
        {
            if (line.Split('=', 2, StringSplitOptions.TrimEntries) is not [var number, var addresses]
                || !long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out long id))
            {
                throw new FormatException("it does not start with the member's id and '='");
            }

            // A comma is not allowed, because it separates members in the reconfig request.
            if (addresses.Any(static c => c is ',' or '\\' || char.IsWhiteSpace(c)))
                throw new FormatException("it contains a comma, a backslash or a space");

            QuorumMember typed = QuorumMember.Parse(id, addresses);
            string plain = clientPort is { } port ? Invariant($"{port}") : $"{typed.ClientAddress}";
            string secure = tlsPort is { } securePort ? Invariant($"{securePort}") : $"{typed.SecureClientAddress}";
            QuorumRole role = isObserver ? QuorumRole.Observer : typed.Role;
            return QuorumMember.Parse(id, $"{string.Join('|', typed.Addresses)}:{role};{plain};{secure}");
        }
        catch (FormatException e)
        {
            throw CliException.Usage($"'{text}' is not a member: {e.Message.TrimEnd('.')}. Write it as 4=zk4.example:2888:3888.", e);
        }
    }

    private static bool ListsTlsPort(QuorumConfiguration list) => list.Members.Any(static member => member.SecureClientAddress is not null);

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static string? Explain(ErrorCode code, QuorumConfiguration wanted) => code switch
    {
        ErrorCode.ReconfigDisabled => "Set reconfigEnabled=true on every member, and restart them one at a time.",
        ErrorCode.NoAuth => "This needs write permission on /zookeeper/config. Authenticate as the superuser.",
        ErrorCode.NewConfigNoQuorum =>
            "A majority of the new members is not following the leader. Start them first, and check that 'coordination status' shows the leader.",
        ErrorCode.ReconfigInProgress or ErrorCode.BadVersion => "Another change came first. Check 'coordination members list', and try again.",
        ErrorCode.BadArguments when ListsTlsPort(wanted) && wanted.Members.Count(static member => member.IsParticipant) > 1 =>
            "To list a TLS port, every member must run Coordination and be connected to the leader. Check 'coordination status'.",
        ErrorCode.BadArguments => "The server rejected the new list. Without standaloneEnabled=false, an ensemble needs at least two voters.",
        _ => null,
    };
}
