using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Ensembles;

/// <summary>The checks of <c>doctor</c> for quotas, and for the subtrees that use the most memory.</summary>
internal static class UsageChecks
{
    private const int Shown = 5;

    /// <summary>The bytes of memory that a server counts for each znode, in addition to the znode's name and value.</summary>
    private const int ZnodeOverhead = 150;

    public static async Task AddQuotasAsync(
        List<Finding> findings, ICoordinationClient client, EnsembleStatus status, ProtectionChecks protection, ApplicationSurvey registry,
        CancellationToken cancellationToken)
    {
        List<StoredQuota> quotas;
        try
        {
            quotas = await new QuotaStore(client).ReadAsync(cancellationToken);
        }
        catch (AccessDeniedException)
        {
            findings.Add(new(Severity.Note, "skipped", "Quotas were not checked, because this identity may not read them.",
                "Run the check as the superuser."));
            return;
        }

        string? Paths(Predicate<StoredQuota> condition) =>
            quotas.FindAll(condition) is [_, ..] found ? ZnodeOptions.Some([.. found.Select(static quota => quota.Path.Value)]) : null;
        static bool IsNear(QuotaLimit limit) => QuotaChecks.IsNear(limit.Used, limit.Limit);

        findings.AddRange(await protection.QuotasAsync(quotas, cancellationToken));

        // Only the servers know how far an application may exceed a default limit.
        ApplicationSize[] sizes = ApplicationSize.Of(status);
        bool othersAreNear = findings.Exists(static finding => finding is { Check: "quota", Subject: QuotaChecks.Others });
        bool IsMeasured(StoredQuota quota) =>
            registry.Applications.Any(application => application.Root == quota.Path && Array.Exists(sizes, size => size.Name == application.Name));
        bool serversJudge = status.Servers.Any(static server =>
            server.MetricsProblem is not null || ServerChecks.Metric(server, "quotas_nearly_full") is not null);
        bool IsCleared(StoredQuota quota) => quota.IsDefault && serversJudge && (!othersAreNear || IsMeasured(quota));

        // Unlike the metrics, the znodes give the path of every quota, also on Apache's servers.
        findings.RemoveAll(static finding => finding is { Check: "quota", Subject: QuotaChecks.Others });
        ZnodePath[] named =
        [
            .. from application in registry.Applications
               where findings.Exists(finding => finding.Check == "quota" && finding.Subject == application.Name)
               select application.Root,
        ];
        if (Paths(static quota => quota.IsHard) is { } hard && QuotaStore.NotEnforcing(status) is { } servers)
        {
            findings.Add(new(Severity.Warning, "quota", $"Hard quotas are not enforced on {servers}: {hard}.",
                "Set enforceQuota=true on every member."));
        }

        if (Paths(quota => !named.Contains(quota.Path) && !IsCleared(quota) && (IsNear(quota.Znodes) || IsNear(quota.Bytes))) is { } full)
        {
            findings.Add(new(Severity.Warning, "quota", $"These subtrees use 80% of their quota or more: {full}.", QuotaChecks.Advice));
        }
    }

    /// <summary>Reports the top-level subtrees that use the most memory, based on at most <paramref name="limit"/> znodes.</summary>
    public static async Task<Finding> LargestSubtreesAsync(
        ICoordinationClient client, int limit, ProgressLine progress, CancellationToken cancellationToken)
    {
        SubtreeSizes sizes = await SubtreeSizes.MeasureAsync(client, ZnodePath.Root, depth: 1, limit, progress, cancellationToken);
        IEnumerable<string> largest = sizes.Subtrees.Skip(1).OrderByDescending(static size => size.Bytes + (ZnodeOverhead * size.Znodes))
            .Take(Shown).Select(static size => $"{size.Path} ({Formats.Bytes(size.Bytes)} in {Formats.Count(size.Znodes, "znode")})");
        string scope = sizes.Subtrees[0].Znodes == limit ? $" among the {Formats.Count(limit, "znode")} nearest the root"
            : sizes.Unreadable.Count > 0 ? ", without what this identity may not read"
            : "";
        return new(Severity.Note, "largest-subtrees", $"The largest subtrees{scope}: {string.Join(", ", largest)}.",
            "Look into one with 'coordination du PATH', and limit it with 'coordination quota set'.");
    }
}
