using Coordination.Cli.Znodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Recipes;

/// <summary>An application logs paths relative to its root, so an administrator who copies one must also name the application.</summary>
internal static class ApplicationHint
{
    /// <returns>Text to append to a message, which is empty if the client sees no application or the path is inside one.</returns>
    public static async Task<string> ForAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken)
    {
        ApplicationSurvey survey = await ApplicationSurvey.ReadAsync(client, cancellationToken);
        string[] names = [.. survey.Applications.Select(static application => application.Name)];
        return names is [] || survey.Applications.Any(application => path.IsAtOrBelow(application.Root))
            ? ""
            : $" If the path is from an application's log, pass --app with one of: {ZnodeOptions.Some(names)}.";
    }
}
