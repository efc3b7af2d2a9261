using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Detects another application that has a job with the same path, and would therefore take some of its occurrences.</summary>
internal sealed class JobApplications(RecipeContext context, JobStore store, string application) : IDisposable
{
    private readonly HealthProblem _health = new(context.Client);
    private readonly string _own = Uri.EscapeDataString(application);

    /// <summary>The end of the name of this instance's znode.</summary>
    public string Suffix => $"@{_own}";

    public string? Problem { get; private set; }

    /// <summary>Returns the escaped application name in the name of an instance's znode, or null if it has none.</summary>
    public static string? Of(string instance) => instance.Split('@') is [_, var name] ? name : null;

    public void Check(IEnumerable<string> instances)
    {
        string[] others = [.. instances.Select(Of).OfType<string>().Except([_own], StringComparer.OrdinalIgnoreCase).Order(StringComparer.Ordinal)];
        string names = PrintableText.Clean(Uri.UnescapeDataString(string.Join(", ", others)));
        Problem = others.Length == 0 ? null : $"The application '{names}' also has the job {store.Path}.";
        if (Problem is null)
            _health.Clear();
        else if (_health.Report(Problem))
            context.Logger.JobShared(store.Path.Name, names);
    }

    public void Dispose() => _health.Dispose();
}
