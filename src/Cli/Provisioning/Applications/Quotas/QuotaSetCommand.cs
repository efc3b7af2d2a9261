using System.CommandLine;
using System.Globalization;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Cli.Applications;

internal sealed class QuotaSetCommand : QuotaCommand
{
    private readonly Option<int?> _count = ZnodeOptions.Number("--count", "The most znodes, including the root of the subtree.", 1);
    private readonly Option<bool> _soft = ZnodeOptions.Flag("--soft", "Only log writes that exceed these limits, instead of rejecting them.");
    private readonly Option<long?> _bytes = SizeOption("--bytes", "The most data in all values together, such as 500KiB or 64MiB.");

    public QuotaSetCommand()
        : base("set", "Set the limits of a subtree.", needsPath: true, "coordination quota set /app --count 10000 --bytes 64MiB") =>
        AddAll(_count, _bytes, _soft);

    public override string Remarks =>
        "A limit that you leave out keeps its value, unless it is a default from 'app add'. Servers reject writes only with enforceQuota=true.";

    public static Option<long?> SizeOption(string name, string description) => new(name)
    {
        Description = description,
        HelpName = "size",
        CustomParser = result =>
        {
            long? size = ParseSize(result.Tokens[0].Value);
            if (size is null)
                result.AddError($"{name} needs a size such as 4096, 500KiB or 1.5GiB, but is '{result.Tokens[0].Value}'.");
            return size;
        },
    };

    /// <summary>Warns if the quota of the path is already exceeded, or is not enforced.</summary>
    public static async Task CheckAsync(Invocation call, CoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        if ((await new QuotaStore(client).ReadAsync(cancellationToken)).Find(known => known.Path == path) is not { } quota)
            return;
        if (quota.Znodes.Used > quota.Znodes.Limit || quota.Bytes.Used > quota.Bytes.Limit)
            call.Output.Warning($"{path} is already above its quota.");
        if (quota.IsHard)
            await CheckEnforcementAsync(call, client, cancellationToken);
    }

    protected override async Task RunAsync(Invocation call, CoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        (long? count, long? bytes, bool isSoft) = (call.Get(_count), call.Get(_bytes), call.Get(_soft));
        if (count is null && bytes is null)
            throw CliException.Usage("A quota needs a limit. Pass --count, --bytes or both.");
        await RequireSubtreeAsync(client, path, cancellationToken);

        var store = new QuotaStore(client);
        DefaultQuota.ReportReplaced(call, await store.SetAsync(path, count, bytes, isSoft, cancellationToken));
        Show(call, (await store.ReadAsync(cancellationToken)).FindAll(quota => quota.Path == path));
        await CheckAsync(call, client, path, cancellationToken);
    }

    private static long? ParseSize(string text)
    {
        string number = string.Concat(text.TakeWhile(static c => !char.IsLetter(c)));
        double scale = text[number.Length..].Trim().ToUpperInvariant() switch
        {
            "" or "B" => 1,
            "K" or "KI" or "KIB" => 1 << 10,
            "M" or "MI" or "MIB" => 1 << 20,
            "G" or "GI" or "GIB" => 1 << 30,
            "KB" => 1e3,
            "MB" => 1e6,
            "GB" => 1e9,
            _ => 0,
        };

        // "1.000" without a unit means a thousand in many countries, so it must not be read as one byte.
        NumberStyles style = scale > 1 ? NumberStyles.AllowDecimalPoint : NumberStyles.None;
        return scale > 0 && double.TryParse(number.Trim(), style, CultureInfo.InvariantCulture, out double value) && value * scale < 1e15
            ? (long)(value * scale)
            : null;
    }

    private static async Task RequireSubtreeAsync(CoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        // A quota on the root stops Apache's servers from starting.
        if (path.IsRoot)
            throw CliException.Usage("The root cannot have a quota. Set one on each top-level znode instead.");
        if (path.IsAtOrBelow("/zookeeper"))
            throw CliException.Usage($"{path} belongs to the server and cannot have a quota.");
        QuotaStore.RequireUnreserved(path);

        try
        {
            await client.SyncAsync(path, cancellationToken);
            _ = await client.ExistsAsync(path, cancellationToken) ?? throw new ZnodeNotFoundException(path);
        }
        catch (AccessDeniedException)
        {
            // The znode exists but cannot be read. Setting a quota on it does not require read permission.
        }
    }

    private static async Task CheckEnforcementAsync(Invocation call, CoordinationClient client, CancellationToken cancellationToken)
    {
        TimeSpan timeout = (await call.Connection.CreateOptionsAsync(cancellationToken)).ConnectTimeout;
        EnsembleStatus status = await client.GetEnsembleStatusAsync(new() { Timeout = timeout, IncludeDiagnostics = true }, cancellationToken);
        if (QuotaStore.NotEnforcing(status) is { } servers)
            call.Output.Warning($"The quota is not enforced on {servers}. Set enforceQuota=true on every member, and restart each.");
        else if (status.Servers.Any(static server => server.Diagnostics.Count == 0))
            call.Output.Note("The quota is enforced only if every member has enforceQuota=true. Not all servers report that setting.");
    }
}
