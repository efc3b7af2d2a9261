using Coordination.Client;

namespace Coordination.Recipes.Tests;

/// <summary>The rows of the failure table in <c>docs/recipes/configuration.md</c>.</summary>
public sealed class ConfigurationStateTests
{
    private static readonly ConfigurationValues None = ConfigurationValues.Empty;
    private static readonly ConfigurationValues Old = None.With("a", "1");
    private static readonly ConfigurationValues New = None.With("a", "2");
    private static readonly ConfigurationRules Rules = new("/config", IsOptional: false, RequiresRoot: false, static _ => null);
    private static readonly ConfigurationRead Change = new(New, HasChanges: true, HasRoot: true, HasOnlyEmptyRoots: false, Error: null);
    private static readonly ConfigurationRead EmptyRoot = Change with { Values = None, HasOnlyEmptyRoots = true };
    private static readonly ConfigurationRead NoRoot = EmptyRoot with { HasRoot = false };
    private static readonly ConfigurationState Running = new ConfigurationState().Accepting(Old).Approving();

    [Fact]
    public void Fallback_values_are_stale_until_the_server_answers()
    {
        ConfigurationState started = new ConfigurationState().FallingBack(Old, new TimeoutException());
        ConfigurationState loaded = started.After(Change, Rules);

        Assert.Equal((Old, ConfigurationOrigin.FallbackFile, null), (started.Values, started.Origin, started.Approving().Saved));
        Assert.NotNull(started.Failure);
        Assert.Equal((New, ConfigurationOrigin.Server, null), (loaded.Values, loaded.Origin, loaded.Failure));
    }

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(false, true, true)]
    [InlineData(true, true, false)]
    public void Missing_root_at_startup_fails_only_a_source_that_requires_it(bool optional, bool requiresRoot, bool fails) => Assert.Equal(
        fails, new ConfigurationState().After(NoRoot, Rules with { IsOptional = optional, RequiresRoot = requiresRoot }).Failure is not null);

    [Fact]
    public void Reconnecting_without_changes_clears_the_failure_and_saves_nothing() => Assert.Equal(
        Running, (Running with { Failure = new TimeoutException() }).After(Change with { Values = Old, HasChanges = false }, Rules));

    [Fact]
    public void Unreadable_or_invalid_values_change_only_the_failure()
    {
        var error = new InvalidDataException();

        Assert.Equal(Running with { Failure = error }, Running.After(Change with { Error = error }, Rules));
        Assert.Equal(Running with { Failure = error }, Running.After(Change, Rules with { Validate = _ => error }));
    }

    [Fact]
    public void Values_are_saved_only_when_the_application_approves_them()
    {
        ConfigurationState changed = Running.After(Change, Rules);

        Assert.Equal((New, Old, New), (changed.Values, changed.Saved, changed.Approving().Saved));
    }

    [Fact]
    public void Lost_root_keeps_the_values_until_a_root_has_content()
    {
        ConfigurationState recreated = Running.After(NoRoot, Rules).After(EmptyRoot, Rules);

        Assert.IsType<ZnodeNotFoundException>(recreated.Failure);
        Assert.Equal((Old, New), (recreated.Values, recreated.After(Change, Rules).Values));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Recursive_delete_restores_the_file_and_the_values_of_a_required_source(bool optional)
    {
        ConfigurationRules rules = Rules with { IsOptional = optional };

        ConfigurationState state = Running.After(Change, rules).Approving().UndoingDeletions(Old, Old, rules).After(NoRoot, rules).Approving();

        Assert.Equal((optional ? None : Old, Old), (state.Values, state.Saved));
    }

    [Fact]
    public void Deleting_all_children_removes_the_values_and_keeps_the_file()
    {
        ConfigurationState state = Running.After(EmptyRoot, Rules).Approving();

        Assert.Equal((None, Old, null), (state.Values, state.Saved, state.Failure));
    }
}
