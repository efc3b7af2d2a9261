using System.Runtime.CompilerServices;

namespace Coordination.Recipes;

/// <summary>Where an options object comes from, for code that has only a monitor.</summary>
/// <param name="Run">The run that created live options, or null for plain ones.</param>
/// <param name="OtherReloads">The number of earlier reloads that came from another source, or changed a key that is read directly.</param>
internal sealed record OptionsOrigin(OptionsGuard Guard, OptionsAttempt? Run = null, int OtherReloads = 0)
{
    private static readonly ConditionalWeakTable<object, OptionsOrigin> Origins = [];

    public static OptionsOrigin? Of(object? options) => options is not null && Origins.TryGetValue(options, out OptionsOrigin? found) ? found : null;

    public object AttachTo(object options)
    {
        Origins.AddOrUpdate(options, this);
        return options;
    }
}
